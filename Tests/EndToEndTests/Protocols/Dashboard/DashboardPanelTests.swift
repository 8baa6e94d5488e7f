import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What the dashboard makes of internal metadata, of shares, and of planned work.
    @Suite(.serialized, .enabled(if: Browser.isInstalled)) struct DashboardPanelTests {
        private let node: NodeProcess
        private let browser: Browser

        init() throws {
            (node, browser) = (
                try NodeProcess(NodeProcess.foreignProtocols), try Browser(width: 390)
            )
        }

        private func open(_ page: String, until words: String) throws {
            try browser.open("http://127.0.0.1:\(node.adminPort)/#/\(page)")
            try #require(try eventually { try browser.text.contains(words) }, "\(page)")
        }

        private func each(_ selector: String, _ value: String = "e.textContent") throws -> String {
            try browser.value("[...document.querySelectorAll('\(selector)')].map((e) => \(value))")
        }

        @Test func `an instance has its checks, its tags and its metadata, as text`() throws {
            let service = """
                {"Name":"shop","Tags":["blue","<b>x"],"Meta":{"rack":"r7"},"Checks":[
                {"CheckID":"c","Name":"disk","TTL":"1h"},
                {"Name":"beat","TTL":"1h","Status":"passing"}]}
                """
            try node.agent("service/register", service)
            try node.agent("check/update/c", #"{"Status":"critical","Output":"<img src=x>"}"#)
            try open("apps/shop?open=sh001+shop@127.0.0.1", until: "Metadata")
            #expect(
                try each("[aria-label=Checks] :is(th, .badge, small)")
                    == "disk,critical,<img src=x>,beat,passing")
            #expect(try each("dd .tag") == "blue,<b>x")
            #expect(try each("[aria-label=Metadata] :is(th, td)").hasPrefix("rack,r7,"))
            #expect(try !browser.text.contains("\":") && browser.takeLog() == [])
            #expect(try browser.value("document.documentElement.scrollWidth") == "390")
            #expect(try node.register("h1").code == 0)
            try open("apps/demo.app?open=sh001+h1", until: "not checked")
        }

        @Test func `each zone has a segment of its own colour`() throws {
            for zone in ["sh001", "sh002", "sh003"] {
                #expect(try node.register("h1", [("zone", zone)]).code == 0)
            }
            let rule = "env=dev&appid=demo.app&callers=sh001&shares=sh002=1,sh003=1"
            #expect(try node.post("/discovery/schedule", rule).code == 0)
            try open("apps/demo.app", until: "50 % to sh003")
            let fills = try each(
                "[aria-label^=\"Callers in sh001\"] rect", "getComputedStyle(e).fill")
            #expect(Set(fills.matches(of: /rgb\(.*?\)/).map(\.output)).count == 2, "\(fills)")
        }

        @Test func `a drained app is among the rules, and looks down only while it is read`() throws
        {
            #expect(try node.register("h1").code == 0)
            let drain = Form.key("h1", [("seconds", "600"), ("reason", "disk"), ("force", "true")])
            #expect(try node.post("/discovery/drain", drain).code == 0)
            try open("", until: "drain of dev/demo.app h1 in sh001")
            #expect(try !browser.text.contains("Apps in trouble") && each(".broken") == "")
            try open("apps/demo.app", until: "0 instances of 1 serving")
            #expect(try each(".badge.critical") == "")
            _ = try node.get(NodeProcess.fetch("demo.app"))
            #expect(try eventually { try each(".badge.critical") == "down" })
        }

        @Test func `the header has the env as a switch, and leads to the OpenAPI file`() throws {
            #expect(try node.register("h1", [("env", "uat")]).code == 0)
            try open("", until: "Env:")
            #expect(try each("[aria-label=Env] a") == "dev,uat")
            #expect(try each("[aria-label=Env] [aria-current]") == "dev")
            let path = try each("header #api", "e.pathname")
            #expect(try node.adminPage(path).text == node.get("/discovery/openapi.json").text)
        }
    }
}
