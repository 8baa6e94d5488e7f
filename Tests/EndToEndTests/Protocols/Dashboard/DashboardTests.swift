import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The dashboard as a person sees it, in a real browser.
    @Suite(.serialized, .enabled(if: Browser.isInstalled)) struct DashboardTests {
        private func address(_ node: NodeProcess, _ page: String) -> String {
            "http://127.0.0.1:\(node.adminPort)/#/\(page)"
        }

        @Test func `an instance appears by itself, and its name can do nothing`() throws {
            let node = try NodeProcess()
            let browser = try Browser()
            try browser.open(address(node, "apps"))
            #expect(try eventually { try browser.text.contains("Nothing is registered yet") })
            let name = "<img src=x onerror=document.title=1>"
            #expect(try node.register("h1", [("appid", name)]).code == 0)
            #expect(try eventually { try browser.text.contains(name) })
            #expect(try browser.value("document.images.length") == "1", "only the icon")
            #expect(try browser.value("document.title") == "1 app · Discovery")
            #expect(try browser.takeLog() == [])
        }

        @Test func `every page shows what it is for`() throws {
            let node = try NodeProcess()
            #expect(try node.register("h1").code == 0)
            let browser = try Browser()
            for (page, words) in [
                ("", "No problems"), ("apps/demo.app", "Where requests go"),
                ("nodes", "This node is alone"), ("events", "registered by 127.0.0.1"),
                ("nowhere", "There is no such page"),
            ] {
                try browser.open(address(node, page))
                #expect(try eventually { try browser.text.contains(words) }, "\(page)")
            }
            #expect(try browser.takeLog() == [])
        }

        @Test func `traffic rules are shown with their effect`() throws {
            let node = try NodeProcess()
            for zone in ["sh001", "sh002", "sh003"] {
                #expect(try node.register("h1", [("zone", zone)]).code == 0)
            }
            let rule = "env=dev&appid=demo.app&callers=sh001&shares=sh001=3,sh002=1&reason=canary"
            #expect(try node.post("/discovery/schedule", rule).code == 0)
            let evacuation = "zone=sh003&seconds=600&reason=power"
            #expect(try node.post("/discovery/evacuate", evacuation).code == 0)
            let browser = try Browser()
            let cause = "25 % to sh002\nby an operator's schedule\n"
            for (page, words) in [("", "1 instance out"), ("apps/demo.app", cause)] {
                try browser.open(address(node, page))
                #expect(try eventually { try browser.text.contains(words) }, "\(page)")
                let text = try browser.text
                #expect(["canary", "power", "127.0.0.1"].allSatisfy { text.contains($0) })
                #expect(text.contains("when somebody clears it"))
                #expect(text.contains(/power\s+127\.0\.0\.1\s+.*\d:\d\d/), "\(text)")
            }
            let text = try browser.text
            #expect(text.contains("50 % to sh002\nby the evacuation of zone sh003"))
            #expect(text.contains(/h1 evacuated\s+none\s+the evacuation of zone sh003/), "\(text)")
            #expect(text.contains("75 % from sh001, 50 % from sh003"))
            #expect(try browser.takeLog() == [])
        }

        @Test func `a crashed instance is shown with the failure`() throws {
            let node = try NodeProcess()
            let provider = try ProviderProcess("h1", at: node)
            let browser = try Browser()
            try browser.open(address(node, ""))
            provider.kill()
            #expect(try eventually { try browser.text.contains("1 problem") })
            #expect(try browser.text.contains("dev/demo.app has no serving instance"))
            try browser.open(address(node, "apps/demo.app?open=sh001+h1"))
            let failure = "port \(provider.process.port) refuses connections, seen by 127.0.0.1:"
            #expect(try eventually { try browser.text.contains(failure) })
            #expect(try browser.takeLog() == [])
        }

        @Test func `an app that fails open is named, with the liveness of its instances`() throws {
            let node = try NodeProcess()
            try node.registerMachinesWithoutHeartbeats()
            #expect(try eventually(within: 30) { try node.instances("unreachable") == 4 })
            let browser = try Browser()
            for (page, words) in [
                ("", "dev/demo.app fails open"), ("apps", "fails open"),
                ("apps/demo.app", "0 instances of 4 serving. 4 unreachable"),
                ("apps/demo.app?open=sh001+h2", "unreachable: ttl of 2s has run out"),
            ] {
                try browser.open(address(node, page))
                #expect(try eventually { try browser.text.contains(words) }, "\(page)")
            }
            #expect(try browser.takeLog() == [])
        }

        @Test func `an instance of another env is found by the name of the env`() throws {
            let node = try NodeProcess()
            #expect(try node.register("h1", [("env", "uat")]).code == 0)
            let browser = try Browser()
            try browser.open(address(node, "apps"))
            let uat = "[...document.querySelectorAll('#node a')].find((a) => a.text === 'uat')"
            #expect(try eventually { try browser.value("\(uat) !== undefined") == "true" })
            #expect(try !browser.text.contains("demo.app"))
            _ = try browser.value("\(uat).click()")
            #expect(try eventually { try browser.text.contains("demo.app") })
            _ = try browser.value("document.querySelector('tbody a').click()")
            #expect(try eventually { try browser.text.contains("Where requests go") })
            #expect(try browser.takeLog() == [])
        }

        @Test func `an instance is drained and put back from its page, where that is allowed`()
            throws
        {
            let node = try NodeProcess("[dashboard]\nactions = true\n")
            for host in ["h1", "h2"] { #expect(try node.register(host).code == 0) }
            let browser = try Browser()
            try browser.open(address(node, "apps/demo.app?open=sh001+h1"))
            let form = "document.querySelector('dl form')"
            #expect(try eventually { try browser.value("\(form) !== null") == "true" })
            _ = try browser.value("\(form).elements.reason.value = 'new disk'")
            _ = try browser.value("\(form).querySelector('button').click()")
            #expect(
                try eventually { try browser.text.contains("new disk, by 127.0.0.1, until") })
            #expect(try node.get("/discovery/drains").json["data"].list.count == 1)
            _ = try browser.value("\(form).querySelector('button').click()")
            #expect(try eventually { try !browser.text.contains("new disk, by") })
            #expect(try browser.takeLog() == [])
        }

        @Test func `under ACLs a drain takes the token of an operator`() throws {
            let guarded = try GuardedNode(
                rights: OperatorTests.table, more: "dashboard.actions = true")
            for host in ["h1", "h2"] {
                let token = ["Discovery-Token: \(GuardedNode.token)"]
                #expect(
                    try guarded.node.post("/discovery/register", Form.register(host), token).code
                        == 0)
            }
            let browser = try Browser()
            try browser.open(address(guarded.node, "apps/demo.app?open=sh001+h1"))
            let form = "document.querySelector('dl form')"
            #expect(try eventually { try browser.value("\(form) !== null") == "true" })
            _ = try browser.value("\(form).elements.reason.value = 'new disk'")
            for (token, words) in [
                ("anne", "token that was sent is unknown"), ("ann", "by ann, until"),
            ] {
                _ = try browser.value("\(form).elements.token.value = '\(token)'")
                _ = try browser.value("\(form).querySelector('button').click()")
                #expect(try eventually { try browser.text.contains(words) })
            }
            #expect(try eventually { try browser.text.contains("drained by ann (127.0.0.1)") })
        }

        @Test func `an app's page has the consumers and the authors of other nodes`() throws {
            let group = try NodeGroup(["sh001", "sh001"])
            try group.waitUntilMet()
            #expect(try group[1].register("h1").code == 0)
            let poll =
                "/discovery/poll?env=dev&appid=demo.app&latest_timestamp=0&hostname=%3Cb%3Eweb"
            #expect(try group[1].get(poll).code == 0)
            let browser = try Browser()
            try browser.open(address(group[0], "apps/demo.app"))
            for words in ["<b>web 127.0.0.1, native API", "h1 registered by 127.0.0.1"] {
                #expect(try eventually { try browser.text.contains(words) }, "\(words)")
            }
            try browser.open(address(group[0], "events?kind=removals&since=10m"))
            #expect(try eventually { try browser.text.contains("remember no such event") })
            #expect(try browser.takeLog() == [])
        }

        @Test func `the page of nodes has all nodes with their names and versions`() throws {
            let group = try NodeGroup(["sh001", "sh001", "sh002"])
            try group.waitUntilMet()
            try group.kill(2)
            let browser = try Browser()
            try browser.open(address(group[0], "nodes"))
            #expect(try eventually { try browser.text.contains("3 nodes, 1 unreachable") })
            let text = try browser.text
            #expect(text.contains(/node1\s+\S+\s+sh001\s+\d\.\d\.\d\s+this node/), "\(text)")
            #expect(text.contains(/node2\s+\S+\s+sh001\s+\d\.\d\.\d\s+yes\s+none/), "\(text)")
            #expect(try browser.takeLog() == [])
        }

        @Test func `the chart of heartbeats measures each instance by its own lease`() throws {
            let node = try NodeProcess("[registry]\nlease_seconds = 3\n")
            for lease in ["1h", "permanent"] {
                let metadata = #"{"discovery.lease":"\#(lease)"}"#
                #expect(try node.register(lease, [("metadata", metadata)]).code == 0)
            }
            #expect(try node.register("usual").code == 0)
            #expect(try eventually(within: 30) { try !node.upHosts.contains("usual") })
            #expect(try node.cancel("usual").status == 200)
            let ages = try node.adminPage("/ui/overview").json["zones"][0]["ages"].list
            #expect(try ages.map { try $0.int } == [1] + Array(repeating: 0, count: 45))
        }

        @Test func `every page fits a phone`() throws {
            let node = try NodeProcess("[dashboard]\nactions = true\n")
            let long = String(repeating: "w", count: 90)
            for (app, zone) in [(long, long), ("demo.app", "sh001"), ("demo.app", long)] {
                #expect(try node.register(long, [("appid", app), ("zone", zone)]).code == 0)
            }
            #expect(
                try node.post("/discovery/evacuate", "zone=\(long)&seconds=60&reason=\(long)").code
                    == 0)
            let browser = try Browser(width: 390)
            for (page, words) in [
                ("", "Traffic rules"), ("apps", "2 apps"), ("nodes", "alone"),
                ("events", "Any time"),
                ("apps/demo.app?open=sh001+\(long)", "Metadata"),
            ] {
                try browser.open(address(node, page))
                #expect(try eventually { try browser.text.contains(words) }, "\(page)")
                #expect(
                    try browser.value("document.documentElement.scrollWidth") == "390", "\(page)")
            }
        }

        @Test func `pages of other sites drain nothing, and nobody does without the setting`()
            throws
        {
            let node = try NodeProcess("[dashboard]\nactions = true\n")
            for host in ["h1", "h2"] { #expect(try node.register(host).code == 0) }
            let form = Form.key("h1", [("seconds", "60"), ("reason", "disk")])
            func drain(_ node: NodeProcess, host: String, origin: String) throws -> HTTPReply {
                try HTTPClient(port: node.adminPort).exchange(
                    "POST /ui/drain HTTP/1.1\r\nHost: \(host)\r\nOrigin: http://\(origin)\r\n"
                        + "Content-Type: application/x-www-form-urlencoded\r\n"
                        + "Content-Length: \(form.utf8.count)\r\n\r\n\(form)")
            }
            let own = "127.0.0.1:\(node.adminPort)"
            #expect(try drain(node, host: own, origin: "example.com").code == -403)
            #expect(
                try drain(node, host: "example.com:7172", origin: "example.com:7172").status == 403)
            #expect(try drain(node, host: own, origin: own).code == 0)
            // Defect: browsers leave port 80 out, and were refused.
            #expect(try drain(node, host: "127.0.0.1", origin: "127.0.0.1").code == 0)
            #expect(try drain(NodeProcess(), host: own, origin: own).status == 405)
        }

        @Test func `one of twenty thousand instances is found`() throws {
            let patience = 6 * patienceSeconds
            let node = try NodeProcess("[registry]\nlease_seconds = 3600\n")
            let client = try node.connect()
            for first in stride(from: 0, to: 20_000, by: 20) {
                let requests = (first..<first + 20).map { number in
                    HTTPRequest.post("/discovery/register", Form.register("h\(number)"))
                }
                try client.send(requests.joined())
                for _ in requests { #expect(try client.reply().code == 0) }
            }
            // Defect: the node copies so many instances in several turns, and then forgot that
            // Prometheus had asked.
            try client.send(HTTPRequest.get("/prometheus/targets?env=dev&appid=demo.app"))
            let targets = try client.reply(within: patience)
            #expect(try targets.json.list.count == 20_000)
            let browser = try Browser()
            try browser.open(address(node, "apps/demo.app"))
            #expect(
                try eventually(within: patience) {
                    try browser.text.contains("19,800 more. Search to see them.")
                })
            try browser.open(address(node, "apps/demo.app?q=h5000"))
            let rows =
                "[...document.querySelectorAll('tbody th')].map((th) => th.innerText.trim()).join()"
            #expect(try eventually(within: patience) { try browser.value(rows) == "h5000" })
            #expect(try browser.takeLog() == [])
        }

        @Test func `a search finds a version as it finds metadata`() throws {
            let node = try NodeProcess()
            #expect(try node.register("new", [("version", "1.2")]).code == 0)
            #expect(try node.register("old", [("version", "1.1")]).code == 0)
            for search in ["version%3D1.2", "1.2"] {
                let page = try node.adminPage("/ui/apps?env=dev&app=demo.app&q=\(search)").json
                #expect(try page["instances"].list.map { try $0["host"].string } == ["new"])
            }
        }

        @Test func `the page waits for a change in its env, and its requests are counted`() throws {
            let node = try NodeProcess()
            let since = try node.adminPage("/ui/apps?env=uat").json["changes"].string
            let browser = try HTTPClient(port: node.adminPort)
            try browser.send(
                "GET /ui/changes?env=uat&since=\(since) HTTP/1.1\r\nHost: localhost\r\n\r\n")
            #expect(try node.holds(1) && node.register("h1", [("env", "uat")]).code == 0)
            #expect(try browser.reply().status == 200)
            #expect(try node.metric("discovery_poll_wake_total", ["reason": "change"]) == 1)
            #expect(try node.metric("discovery_requests_total", ["route": "ui/apps"]) == 1)
        }

        @Test func `the page takes nothing from elsewhere`() throws {
            let node = try NodeProcess()
            let page = try node.adminPage("/")
            #expect(page.header("Content-Security-Policy")?.hasPrefix("default-src 'none'") == true)
            #expect(page.header("X-Content-Type-Options") == "nosniff")
            #expect(!page.text.contains("https://"))
        }
    }
}
