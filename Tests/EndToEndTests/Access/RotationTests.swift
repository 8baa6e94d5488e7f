import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The long-running commands while their token, their certificate and the CA are replaced.
    @Suite(.serialized) struct RotationTests {
        private let files: Authority
        private let node: NodeProcess
        private let environment: [String: String]
        private let server: String

        init() throws {
            files = try Authority()
            for name in ["old", "new"] {
                try files.issue(name, by: "root", isIssuer: true)
                for side in ["node", "client"] { try files.issue("\(name)-\(side)", by: name) }
                let made = try Command.run(["token", "new", name, "--write", "dev/*"])
                try files.folder.write("\(name).toml", made.output)
                let token = try #require(made.errors.split(separator: "\n").last)
                try files.folder.write("\(name).token", token + "\r\n")
            }
            try files.install("old-node")
            try Self.use(["old"], showing: "old", in: files)
            node = try NodeProcess(
                files.settings + """
                    client_ca = "\(files["ca"])"
                    clients = "require"
                    [auth]
                    mode = "enforce"
                    file = "\(files["acl"])"
                    [cluster]
                    token = "0123456789abcdef"
                    [polls]
                    hold_seconds = 1
                    """)
            server = "https://127.0.0.1:\(try #require(node.securePort))"
            environment = [
                "DISCOVERY_CA": files["ca"], "DISCOVERY_CERT": files["client"],
                "DISCOVERY_TOKEN_FILE": files["token"],
            ]
        }

        /// `accepted`: the generations of CAs and tokens that hold. `own`: that of the sidecars.
        private static func use(_ accepted: [String], showing own: String, in files: Authority)
            throws
        {
            try files.join(accepted, as: "ca")
            try files.join(accepted.map { "\($0).toml" }, as: "acl")
            try files.join(["\(own)-client", "\(own)-client.key"], as: "client")
            try files.join(["\(own).token"], as: "token")
        }

        private func start(_ words: String...) throws -> ChildProcess {
            try ChildProcess(
                try ChildProcess.discovery(),
                words.prefix(2) + ["--env", "dev", "--server", server] + words.dropFirst(2),
                environment: environment)
        }

        private func register(_ host: String, through forwarder: ForwarderProcess) throws -> Bool {
            let request = HTTPRequest.post("/discovery/register", Form.register(host))
            return try HTTPClient(port: forwarder.port).exchange(request).code == 0
        }

        @Test func `sidecars follow a new CA, certificate and token`() throws {
            let forwarder = try ForwarderProcess(to: [server], environment: environment)
            let watch = try start("watch", "demo.app")
            let run = try start(
                "run", "demo.app", "wrapped", "--zone", "sh001", "--lease", "5s", "--shared-port",
                "--addr",
                "http://127.0.0.1:\(node.port)", "--", "sleep", "120")
            let api = try APIServer()
            api.put("one", [SliceText.pod("first")])
            try files.folder.write("api-token", "first")
            let importer = try start(
                "kubernetes", "import", "--cluster", "east", "--zone-map", "east-a=sh001", "--api",
                "http://127.0.0.1:\(api.port)", "--api-token-file", files["api-token"])
            #expect(eventually { ["wrapped", "first"].allSatisfy(watch.output.text.contains) })
            let sidecars = [forwarder.child, watch, run, importer]
            func rotate(_ accepted: [String], showing own: String, times: Int) throws {
                try Self.use(accepted, showing: own, in: files)
                for sidecar in [forwarder.child, watch, importer] { sidecar.send(SIGHUP) }
                #expect(
                    try eventually {
                        try register("round-\(times)", through: forwarder)
                            && sidecars.allSatisfy {
                                $0.errors.text.ranges(of: "were read again").count >= times
                            }
                    })
            }
            try rotate(["old", "new"], showing: "old", times: 1)
            try files.install("new-node")
            try rotate(["old", "new"], showing: "new", times: 2)
            try rotate(["new"], showing: "new", times: 3)
            #expect(
                try eventually {
                    try files.errors(of: node, trusting: "new", showing: "old-client")
                        .contains("does not trust the issuer")
                })
            #expect(try register("last", through: forwarder))
            api.put("two", [SliceText.pod("second")])
            #expect(eventually { ["last", "second"].allSatisfy(watch.output.text.contains) })
            #expect(try node.hostnames().contains("wrapped") && !watch.output.text.contains(" - "))
            run.send(SIGTERM)
            #expect(try eventually { try !node.hostnames().contains("wrapped") })
        }

        @Test(arguments: ["ca", "client", "token"])
        func `a broken file leaves its last content in use`(name: String) throws {
            let forwarder = try ForwarderProcess(to: [server], environment: environment)
            try files.folder.write(name, "")
            #expect(
                try eventually {
                    try #require(try register("a", through: forwarder))
                    return forwarder.child.errors.text.contains("stays in use")
                })
        }
    }
}
