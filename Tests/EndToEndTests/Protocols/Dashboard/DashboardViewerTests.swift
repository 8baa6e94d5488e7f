import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryDashboard
@testable import ProcessSupport

extension SideBySideTests {
    /// The admin port for tokens that are no operator's. Each app has "secret" in its name or is
    /// readable by `dev`.
    @Suite(.serialized) struct DashboardViewerTests {
        private static let rights = """
            [dev]
            tokens = ["\(GuardedNode.digest("dev"))"]
            read = ["dev/demo.*"]
            [others]
            read = ["*"]

            """

        private struct Site {
            let guarded: GuardedNode
            var node: NodeProcess { guarded.node }

            init(mode: String = "enforce") throws {
                guarded = try GuardedNode(
                    mode: mode, rights: DashboardViewerTests.rights,
                    more: "admin.auth = true\ndashboard.actions = true")
                for (env, app, zone, host) in [
                    ("dev", "demo.app", "sh001", "h1"), ("dev", "demo.web", "sh001", "web-1"),
                    ("dev", "secret.pay", "secret-zone", "secret-1"),
                    ("dev", "secret.down", "sh001", "secret-2"),
                    ("dev", "secret.gone", "sh001", "secret-3"),
                    ("secret-env", "demo.app", "sh001", "secret-4"),
                ] {
                    try write(
                        "register",
                        Form.register(host, [("env", env), ("appid", app), ("zone", zone)]))
                }
                try write("cancel", Form.key("secret-3", [("appid", "secret.gone")]))
                try write(
                    "drain",
                    "env=dev&appid=secret.down&hostname=secret-2&seconds=600&reason=x&force=true"
                )
                try write(
                    "schedule",
                    "env=dev&appid=secret.pay&callers=sh001&shares=secret-zone=1&reason=secret")
                try write("evacuate", "zone=secret-zone&seconds=600&reason=secret")
                for (app, host) in [
                    ("demo.app", "web-1"), ("demo.app", "secret-1"), ("secret.pay", "web-1"),
                ] {
                    let poll = "poll?env=dev&appid=\(app)&latest_timestamp=0&hostname=\(host)"
                    try #require(try node.get("/discovery/\(poll)").code == 0)
                }
            }

            func write(_ route: String, _ form: String) throws {
                let token = ["Discovery-Token: \(GuardedNode.clusterToken)"]
                let reply = try node.post("/discovery/\(route)", form, token)
                try #require(reply.code == 0, "\(reply.text)")
            }

            func page(_ path: String, as token: String = "dev") throws -> HTTPReply {
                try HTTPClient(port: node.adminPort).exchange(
                    HTTPRequest.get(path, ["Discovery-Token: \(token)"]))
            }
        }

        @Test(arguments: ["enforce", "report"])
        func `no page names an app that the token may not read`(mode: String) throws {
            let site = try Site(mode: mode)
            for path in [
                "/ui/overview", "/ui/apps", "/ui/apps?q=secret", "/ui/nodes", "/ui/events",
                "/ui/events?q=secret", "/ui/status", "/ui/apps?app=demo.app", "/metrics/apps",
                "/ui/consumers?env=dev&appid=demo.app", "/ui/consumers?env=dev&of=demo.web",
            ] {
                let reply = try site.page(path)
                #expect(
                    reply.status == 200 && !reply.text.contains("secret"), "\(path): \(reply.text)")
                let whole = try site.page(path, as: GuardedNode.clusterToken).text
                #expect(whole.contains("secret"), "\(path)")
            }
            for app in ["secret.pay", "secret.unknown"] {
                #expect(try site.page("/ui/apps?app=\(app)").status == 403)
                #expect(try site.page("/ui/events?app=\(app)").status == 403)
                #expect(try site.page("/ui/consumers?env=dev&appid=\(app)").code == -403)
            }
        }

        @Test func `counts cover only the readable apps`() throws {
            let site = try Site()
            let overview = try site.page("/ui/overview").json
            #expect(try overview["apps"].int == 2 && overview["counts"]["serving"].int == 2)
            #expect(try overview["counts"]["drained"].int == 0)
            #expect(
                try overview["troubled"]["total"].int == 0 && overview["empty"]["total"].int == 0)
            #expect(try site.page("/ui/apps").json["filters"]["drained"].int == 0)
            #expect(try site.page("/ui/apps?env=secret-env").json["total"].int == 0)
            #expect(try !site.page("/ui/nodes").text.contains(/"(instances|polls|drains)"/))
        }

        @Test func `authors and clients are only for the app's team, also in a search`() throws {
            let site = try Site()
            for (token, count) in [("dev", 0), (GuardedNode.token, 1)] {
                let events = try site.page("/ui/events?app=demo.app&q=127.0.0.1", as: token)
                #expect(try events.json["events"].list.count == count)
                let consumers = try site.page("/ui/consumers?env=dev&appid=demo.app", as: token)
                #expect(consumers.text.contains("web-1") == (count == 1))
                #expect(consumers.text.contains(#""caller":"demo.web""#))
            }
        }

        @Test func `the authors of drains and rules are only for the app's team`() throws {
            let site = try Site()
            try site.write("drain", Form.key("h1") + "&seconds=600&reason=disk&force=true")
            try site.write("warm-up", "env=dev&appid=demo.app&seconds=60")
            for (token, isTeam) in [("dev", false), (GuardedNode.token, true)] {
                let page = try site.page("/ui/apps?app=demo.app", as: token).json
                let overview = try site.page("/ui/overview", as: token).json["steering"]
                let header = ["Discovery-Token: \(token)"]
                let own = try site.node.get("/discovery/drains?env=dev&appid=demo.app", header)
                #expect(try own.json["data"][0]["author"].string.isEmpty != isTeam)
                let listed = try (overview["drains"].list + overview["orders"].list).filter {
                    try $0.has("appid") && $0["appid"].string == "demo.app"
                }
                #expect(listed.count == 2)
                for action in try listed + [page["instances"][0]["drain"]] {
                    #expect(try action.has("author") == isTeam && action.has("reason"))
                }
            }
        }

        @Test func `a field that is not allowed is left out, at any depth`() throws {
            let text = #"{"new":1,"id":{"new":2},"instances":[{"host":"h","new":3}]}"#
            let page = try JSONTree.read(text.utf8.span, "the page")
            let shown = ViewerPolicy.cut(page, readsAllApps: true) { _ in true }
            #expect(shown.json == #"{"id":{},"instances":[{"host":"h"}]}"#)
        }

        /// Fails for a new field until `ViewerPolicy` or this test decides on it.
        @Test func `a viewer of all apps lacks only the authors, the actions and the usage`() throws
        {
            let site = try Site()
            try site.write("drain", Form.key("h1") + "&seconds=600&reason=disk&force=true")
            func names(_ path: String, as token: String) throws -> Set<Substring> {
                let text = try site.page(path, as: token).text
                    .replacing(/"usage":\{[^}]*\}/, with: #""usage":0"#)
                return Set(text.matches(of: /"(\w+)":/).map(\.1))
            }
            for page in ["overview", "apps", "apps?app=demo.app", "apps?app=secret.pay", "nodes"] {
                let lacking = try names("/ui/\(page)", as: GuardedNode.clusterToken)
                    .subtracting(try names("/ui/\(page)", as: GuardedNode.token))
                #expect(lacking.subtracting(["author", "usage"]) == ["hasActions"], "\(page)")
            }
        }

        @Test func `not even the app's team drains in the dashboard`() throws {
            let site = try Site()
            let form = Form.key("h1", [("seconds", "60"), ("reason", "disk"), ("force", "true")])
            for (token, code) in [
                ("dev", -403), (GuardedNode.token, -403), (GuardedNode.clusterToken, 0),
            ] {
                let request = HTTPRequest.post("/ui/drain", form, ["Discovery-Token: \(token)"])
                #expect(try HTTPClient(port: site.node.adminPort).exchange(request).code == code)
            }
        }

        @Test(.enabled(if: Browser.isInstalled))
        func `a developer logs in, and follows the picture of calls`() throws {
            let site = try Site()
            let browser = try Browser()
            let address = "http://127.0.0.1:\(site.node.adminPort)/#/apps"
            try browser.open("\(address)/demo.app?open=sh001+h1")
            #expect(try eventually { try browser.text.contains("Log in") })
            _ = try browser.value("document.forms.login.elements.token.value = 'dev'")
            _ = try browser.value("document.querySelector('#login button').click()")
            func box(_ side: String) -> String {
                "document.querySelector('[aria-label=\(side)] a')"
            }
            #expect(try eventually { try browser.value("\(box("Callers"))?.text") == "demo.web" })
            #expect(try browser.text.contains("1 other client"))
            #expect(try browser.value("document.querySelector('dl form')") == "null")
            _ = try browser.value("\(box("Callers")).click()")
            #expect(try eventually { try browser.value("\(box("Calls"))?.text") == "demo.app" })
            #expect(try !browser.text.contains("secret"))
            try browser.open("\(address)/secret.pay")
            #expect(try eventually { try browser.text.contains("dev may not read dev/secret.pay") })
        }
    }
}
