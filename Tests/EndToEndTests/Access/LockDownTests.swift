import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The settings that close the plain port, distrust loopback, and guard the admin port.
    @Suite(.serialized) struct LockDownTests {
        private static let rights =
            GuardedNode.table("ann", token: "ann") + "operator = true\n"
            + GuardedNode.table("narrow", token: "narrow") + "read = []\n"
            + GuardedNode.table("former", token: "former")
            + "operator = true\nexpires = 2020-01-01\n"

        @Test func `the admin port takes only the tokens that a page needs`() throws {
            let guarded = try GuardedNode(rights: Self.rights, more: "admin.auth = true")
            let operators = ["ann", GuardedNode.clusterToken]
            let tokens = ["", "wrong", "narrow", "former", GuardedNode.token] + operators
            let pages: [(paths: [String], admitted: [String])] = [
                (["/livez", "/readyz", "/", "/app.js"], tokens),
                (
                    ["/metrics", "/metrics/apps", "/ui/apps", "/ui/status"],
                    ["narrow", GuardedNode.token] + operators
                ),
                (["/backup", "/clients", "/reload", "/x"], operators),
            ]
            let client = try HTTPClient(port: guarded.node.adminPort)
            for (paths, admitted) in pages {
                for path in paths {
                    let passed = try tokens.filter { token in
                        let headers = token.isEmpty ? [] : ["Authorization: Bearer \(token)"]
                        return try client.exchange(HTTPRequest.get(path, headers)).status != 401
                    }
                    #expect(passed == admitted, "\(path)")
                }
            }
            let reload = ["reload", "--admin", "127.0.0.1:\(guarded.node.adminPort)"]
            #expect(try ["", "ann"].map { try Command.run(reload, token: $0).code } == [2, 0])
        }

        @Test func `under enforced ACLs, loopback is an operator only if it is trusted`() throws {
            let guarded = try GuardedNode(rights: Self.rights)
            let form = "zone=sh001&seconds=60&reason=power&dry_run=true"
            func code(_ headers: [String] = []) throws -> Int {
                try guarded.node.post("/discovery/evacuate", form, headers).code
            }
            #expect(try code() == -403 && code(["Discovery-Token: ann"]) == 0)
            _ = try guarded.node.reload(guarded.settings + "auth.trust_loopback = true\n")
            #expect(try eventually { try code() == 0 })
            #expect(try code(["X-Forwarded-For: 192.0.2.1"]) == -403)
        }

        @Test
        func `only TLS is served, and probes need no client certificate, also after a renewal`()
            throws
        {
            let (files, plain, secure) = (try Authority(), try ReservedPort(), try ReservedPort())
            for name in ["node", "renewed", "client"] { try files.issue(name, by: "root") }
            try files.install("node")
            let settings = """
                client_ca = "\(files["root"])"
                clients = "require"
                peers = true
                only = true
                [admin]
                tls = true
                """
            let node = try NodeProcess(
                files.settings.replacing("127.0.0.1:0", with: secure.address) + settings,
                flags: ["--listen", plain.address])
            func probe() throws -> Int {
                let client = try HTTPClient(port: node.adminPort)
                try client.startTLS(trusting: files["root"], showing: nil)
                return try client.exchange(HTTPRequest.get("/readyz")).status
            }
            #expect(throws: (any Error).self) { try HTTPClient(port: plain.number) }
            #expect(try files.errors(of: node, trusting: "root", showing: "client") == "")
            #expect(try eventually { try probe() == 200 })
            try files.install("renewed")
            #expect(eventually { node.child.errors.text.contains("read again and in effect") })
            #expect(try probe() == 200)
            let top = ["top", "--once", "--admin", "https://127.0.0.1:\(node.adminPort)"]
            #expect(try FinishedCommand(top, ["DISCOVERY_CA": files["root"]]).code == 0)
        }

        @Test(arguments: [
            ("tls.only = true", "tls.only"), ("admin.tls = true", "admin.tls"),
            ("admin.auth = true", "nobody could log in"),
        ])
        func `a setting that would lock everybody out is refused`(line: String, cause: String)
            throws
        {
            let folder = try TemporaryFolder()
            try folder.write("node.toml", "env.zone = \"z\"\nenv.DeployEnv = \"dev\"\n\(line)\n")
            let check = try FinishedCommand([
                "check-config", folder.path(of: "node.toml"), "--json",
            ])
            #expect(check.code == 1 && check.output.contains(cause))
        }

        @Test func `a second token for a team joins the file, which the node keeps reading`() throws
        {
            let guarded = try GuardedNode()
            let words = ["token", "new", "shop", "--file", guarded.folder.path(of: "auth.toml")]
            let token = try JSON(Array(Command.run(words + ["--json"]).output.utf8))["token"].string
            for token in [token, GuardedNode.token] {
                let headers = ["Discovery-Token: \(token)"]
                #expect(
                    try eventually {
                        try guarded.node.post("/discovery/register", Form.register("a"), headers)
                            .code == 0
                    })
            }
        }

        @Test(.enabled(if: Browser.isInstalled))
        func `the dashboard has a login, which lasts over a reload and covers a drain`() throws {
            let guarded = try GuardedNode(
                rights: Self.rights, more: "admin.auth = true\ndashboard.actions = true")
            for host in ["h1", "h2"] {
                let token = ["Discovery-Token: \(GuardedNode.token)"]
                #expect(
                    try guarded.node.post("/discovery/register", Form.register(host), token).code
                        == 0)
            }
            let browser = try Browser()
            func shows(_ words: String) throws -> Bool {
                try eventually { try browser.text.contains(words) }
            }
            func submit(_ form: String, _ field: String, _ value: String) throws {
                let form = "document.querySelector('\(form)')"
                _ = try browser.value("\(form).elements.\(field).value = '\(value)'")
                _ = try browser.value("\(form).querySelector('button').click()")
            }
            let page = "http://127.0.0.1:\(guarded.node.adminPort)/#/apps/demo.app?open=sh001+h1"
            try browser.open(page)
            #expect(try shows("Log in"))
            try submit("#login", "token", "former")
            #expect(try shows("refuses this token"))
            try submit("#login", "token", "ann")
            #expect(try shows("Metadata"))
            try browser.open("about:blank")
            try browser.open(page)
            #expect(try shows("Metadata"))
            try submit("dl form", "reason", "disk")
            #expect(try shows("by ann, until"))
            _ = try browser.value("document.getElementById('logout').click()")
            #expect(try shows("Log in") && !browser.text.contains("demo.app"))
        }
    }
}
