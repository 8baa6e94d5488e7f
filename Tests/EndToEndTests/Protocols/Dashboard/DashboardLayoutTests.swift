import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What the dashboard shows first, and in which order.
    @Suite(.serialized, .enabled(if: Browser.isInstalled)) struct DashboardLayoutTests {
        private func open(
            _ page: String, of node: NodeProcess, in browser: Browser, until words: String
        )
            throws
        {
            try browser.open("http://127.0.0.1:\(node.adminPort)/#/\(page)")
            try #require(try eventually { try browser.text.contains(words) }, "\(page)")
        }

        private func texts(_ selector: String) -> String {
            "[...document.querySelectorAll('\(selector)')].map((e) => e.innerText.trim()).join()"
        }

        @Test
        func `on a phone an app has its instances first and in order, and a bar`()
            throws
        {
            let node = try NodeProcess()
            for (host, version) in [("web-11", "1"), ("web-3", "2"), ("web-1", "1")] {
                let fields = [("version", version), ("addrs", "http://10.0.0.1:80")]
                #expect(try node.register(host, fields).code == 0)
            }
            #expect(try node.register("web-2", [("status", "2"), ("version", "1")]).code == 0)
            let split = try Command.run(
                [
                    "split", "set", "demo.app", "--to", "2=10", "--reason", "canary", "--env",
                    "dev",
                    "--server", "127.0.0.1:\(node.port)",
                ])
            try #require(split.code == 0)
            let browser = try Browser(width: 390)
            try open("apps/demo.app", of: node, in: browser, until: "10 % to version 2")
            #expect(
                try browser.value(texts("[aria-label=Instances] th a"))
                    == "web-1,web-2,web-3,web-11")
            #expect(try browser.value(texts("[aria-label=State] a")) == "All,waiting 1,serving 3")
            let row = "document.querySelector('[aria-label=Instances] tbody tr')"
            #expect(try browser.value("\(row).getBoundingClientRect().bottom < 600") == "true")
            #expect(try browser.value("\(row).innerText").contains("http://10.0.0.1:80"))
            let bands = "[...document.querySelectorAll('[data-key=subsets] rect')]"
            #expect(
                try browser.value("\(bands).map((band) => band.getAttribute('width'))") == "90,10")
            try open("apps", of: node, in: browser, until: "demo.app split")
        }

        @Test func `the overview has the cause of a failure and the zones before any chart`() throws
        {
            let node = try NodeProcess()
            let provider = try ProviderProcess("h1", at: node)
            provider.kill()
            let browser = try Browser()
            let cause = "port \(provider.process.port) refuses connections"
            try open("", of: node, in: browser, until: "h1: \(cause)")
            let headings = "Apps in trouble,Zones,History,Time since the last heartbeat"
            #expect(try browser.value(texts("h2")) == headings)
            #expect(try browser.text.contains(/1 of 1\s+nodes reachable/))
            #expect(try !browser.text.contains("discovery why"))
            try open("apps/demo.app?open=sh001+h1", of: node, in: browser, until: "Metadata")
            #expect(try browser.value(texts("tr.broken")).contains(cause))
            #expect(try !browser.text.contains("discovery why"))
        }

        @Test func `a tab shows its heading, and both pages count the same apps`() throws {
            let node = try NodeProcess()
            for number in 0...40 {
                #expect(try node.register("h1", [("appid", "app-\(number)")]).code == 0)
            }
            #expect(
                try node.post("/discovery/cancel", Form.key("h1", [("appid", "app-0")])).code == 0)
            let browser = try Browser()
            try open("", of: node, in: browser, until: "40\napps")
            _ = try browser.value("document.querySelector('[data-path=\"/apps\"]').click()")
            #expect(try eventually { try browser.value(texts("h1")) == "40 apps" })
            _ = try browser.value("document.querySelector('[data-path=\"/events\"]').click()")
            #expect(try eventually { try browser.value(texts("h1")) == "History" })
            #expect(try browser.value("scrollY") == "0")
        }

        @Test func `a mistyped address and a stopped node are told apart`() throws {
            let node = try NodeProcess()
            let browser = try Browser()
            try open("events?kind=typo", of: node, in: browser, until: "The node refuses this page")
            try open("", of: node, in: browser, until: "Nothing is registered yet")
            #expect(node.stop() == .exited(0))
            #expect(try eventually(within: 30) { try browser.text.contains("does not respond") })
        }

        @Test func `a search for an address begins with the instance at that address`() throws {
            let node = try NodeProcess()
            let (near, exact) = ((10...14).map { "10.0.0.1\($0)" }, "10.0.0.1")
            for app in ["a", "z"] {
                for (number, address) in (app == "z" ? near + [exact] : near).enumerated() {
                    let fields = [("appid", app), ("addrs", "http://\(address):80")]
                    #expect(try node.register("h\(number)", fields).code == 0)
                }
            }
            let apps = try node.adminPage("/ui/apps?q=\(exact)").json["apps"].list
            #expect(try apps.map { try $0["id"].string } == ["z", "a"])
            #expect(try apps[0]["found"].list.map { try $0.string } == ["h5"])
        }
    }
}
