import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Tokens, ACL files and certificates that change under a running node.
    @Suite(.serialized) struct CredentialChangeTests {
        private func problems(of node: NodeProcess) throws -> String {
            try HTTPClient(port: node.port).exchange(HTTPRequest.get("/discovery/status")).text
        }

        private func mayWrite(_ token: String, at node: NodeProcess) throws -> Bool {
            let headers = ["Discovery-Token: \(token)"]
            return try node.post("/discovery/register", Form.register("a"), headers).code == 0
        }

        @Test func `a token is listed, and revoked by its ID`() throws {
            let guarded = try GuardedNode()
            let file = ["--file", guarded.folder.path(of: "auth.toml")]
            let made = try Command.run(["token", "new", "shop"] + file)
            let new = String(try #require(made.errors.split(separator: "\n").last))
            let rows = try Command.run(["token", "list"] + file).output.split(separator: "\n")
            let ids = [new, GuardedNode.token].map { GuardedNode.digest($0).dropFirst(7).prefix(8) }
            #expect(
                rows.dropFirst().map { $0.split(separator: " ") }
                    == ids.map { ["shop", $0, "dev/demo.*", "*", "no", "-"] })
            #expect(try Command.run(["token", "revoke", "shop"] + file).code == 4)
            #expect(try Command.run(["token", "revoke", "shop", String(ids[1])] + file).code == 0)
            #expect(try eventually { try !mayWrite(GuardedNode.token, at: guarded.node) })
            #expect(try mayWrite(new, at: guarded.node))
        }

        @Test func `a new ACL file is readable under any umask`() throws {
            let folder = try TemporaryFolder()
            let script = #"umask 077; "$0" token new a --read '*' --file "$1" && stat -c %a "$1""#
            let shell = try ChildProcess(
                "/bin/sh", ["-c", script, try ChildProcess.discovery(), folder.path(of: "acl")])
            #expect(eventually { shell.output.text == "644\n" })
        }

        @Test func `an empty ACL file takes no effect, and forbids a restart`() throws {
            let guarded = try GuardedNode()
            try guarded.folder.write("auth.toml", "")
            #expect(try eventually { try problems(of: guarded.node).contains("file_ignored") })
            let reporting = guarded.settings.replacing("enforce", with: "report")
            #expect(try guarded.node.reload(reporting).contains("it is empty"))
            #expect(try mayWrite(GuardedNode.token, at: guarded.node))
            let server = "127.0.0.1:\(guarded.node.port)"
            #expect(try Command.run(["upgrade-check", "--server", server]).code == 1)
        }

        @Test(arguments: ["", "operator = true\n", "operator = true\nexpires = 2020-01-01\n"])
        func `a reload leaves an operator a login`(rights: String) throws {
            let guarded = try GuardedNode(mode: "report", rights: rights, more: "admin.auth = true")
            let reload = ["reload", "--admin", "127.0.0.1:\(guarded.node.adminPort)"]
            try guarded.node.change(settings: "")
            let refused = try Command.run(reload, token: GuardedNode.clusterToken)
            #expect(refused.code == 4 && refused.errors.contains("no operator could log in"))
            try guarded.node.change(settings: "#" + guarded.settings)
            let withoutClusterToken = try Command.run(reload, token: GuardedNode.clusterToken)
            #expect(withoutClusterToken.code == (rights == "operator = true\n" ? 0 : 4))
        }

        @Test(arguments: [("serverAuth", "clientAuth"), ("clientAuth", "serverAuth")])
        func `a renewal that peers would refuse is not taken`(usage: String, lacking: String) throws
        {
            let (files, secure) = (try Authority(), try ReservedPort())
            try files.issue("node", by: "root")
            try files.issue("renewed", by: "root", extensions: ["extendedKeyUsage=\(usage)"])
            try files.install("node")
            let node = try NodeProcess(
                files.settings.replacing("127.0.0.1:0", with: secure.address)
                    + "client_ca = \"\(files["root"])\"\nclients = \"require\"\npeers = true")
            try files.install("renewed")
            #expect(eventually { node.child.errors.text.contains("lacks \(lacking)") })
            #expect(try files.errors(of: node, trusting: "root", showing: "node") == "")
        }

        @Test(arguments: ["ca", "client_ca"])
        func `a CA that expires before the certificate is a problem`(key: String) throws {
            let files = try Authority()
            try files.issue("retired", by: "root", isIssuer: true, hours: (-200, -100))
            try files.issue("ending", by: "root", isIssuer: true, hours: (-100, 2))
            try files.issue("node", by: "ending")
            try files.install("node")
            try files.join(["retired", "root", "ending"], as: "bundle")
            let node = try NodeProcess(files.settings + "\(key) = \"\(files["bundle"])\"")
            let end = try node.metric("discovery_certificate_expires_seconds")
            #expect(abs(end - time(nil) - 2 * 3_600) < 600)
            #expect(try problems(of: node).contains("expires soon: replace or remove it"))
        }

        @Test(arguments: [
            ("URI", "spiffe://corp.test/shop1"), ("IP", "127.0.0.11"), ("email", "shop@corp.test1"),
        ])
        func `an ACL matches every kind of name in a certificate`(kind: String, name: String) throws
        {
            let files = try Authority()
            try files.issue("node", by: "root")
            try files.install("node")
            let guarded = try GuardedNode(
                rights: "certificates = [\"\(name)\"]",
                more: files.settings + "client_ca = \"\(files["root"])\"")
            let words = [
                "register", "demo.app", "a", "--addr", "http://127.0.0.1:9", "--env", "dev",
                "--zone", "sh001", "--server", "https://127.0.0.1:\(guarded.node.securePort ?? 0)",
            ]
            for (index, shown) in [name, name + "1", String(name.dropLast())].enumerated() {
                let client = "client\(index)"
                try files.issue(client, by: "root", extensions: ["subjectAltName=\(kind):\(shown)"])
                let environment = [
                    "DISCOVERY_CA": files["root"], "DISCOVERY_CERT": files[client],
                    "DISCOVERY_KEY": files[client + ".key"],
                ]
                let errors = try FinishedCommand(words, environment).errors
                #expect(errors.contains(shown == name ? "registered" : "-403"))
            }
        }

        @Test func `a plain call to a port with TLS gets a hint`() throws {
            let files = try Authority()
            try files.issue("node", by: "root")
            try files.install("node")
            let node = try NodeProcess(files.settings + "[admin]\ntls = true")
            let (admin, api) = ("127.0.0.1:\(node.adminPort)", "127.0.0.1:\(node.securePort ?? 0)")
            for words in [
                ["backup", files["copy"], "--admin", admin], ["nodes", "--server", api],
            ] {
                #expect(try Command.run(words).errors.contains("call https://127.0.0.1:"))
            }
        }
    }
}
