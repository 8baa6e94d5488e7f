import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The routes, metrics and variables of Tests/Released/, against the real program.
    @Suite(.serialized) struct ReleasedNameTests {
        private static let place = ["ZONE": "z", "DEPLOY_ENV": "e"]

        @Test func `every released route is served`() throws {
            let node = try NodeProcess()
            for row in try Released.rows("routes.txt") {
                let client = try HTTPClient(port: row[0] == "admin" ? node.adminPort : node.port)
                let request =
                    row[1] == "POST" ? HTTPRequest.post(row[2], "") : HTTPRequest.get(row[2])
                // Prometheus learns of missing parameters by the status.
                #expect([200, 400].contains(try client.exchange(request).status), "\(row)")
            }
            #expect(try node.get("/discovery/unknown").status == 404)
            #expect(try node.adminPage("/unknown").status == 404)
        }

        /// The status cannot tell: these protocols give 404 and 500 for names that are unknown.
        @Test func `every released route of another protocol is served`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            func served(_ name: String) throws -> Int {
                let samples = try node.metrics().samples.filter { sample in
                    let route = sample.labels["route"] ?? ""
                    return sample.name == "discovery_requests_total" && route.hasPrefix("\(name)/")
                        && !route.hasSuffix("/unsupported")
                }
                return samples.reduce(0) { $0 + Int($1.value) }
            }
            for row in try Released.rows("protocol-routes.txt") {
                let before = try served(row[0])
                try node.send(row[1], row[2])
                #expect(try eventually { try served(row[0]) == before + 1 }, "\(row)")
            }
        }

        @Test func `every released metric is shown, with its type`() throws {
            // Some metrics need a peer, a certificate, or rights that end.
            let certificate = try TestCertificate("node")
            let rights = Released.path("auth.toml")
            let group = try NodeGroup(
                ["sh001", "sh001"],
                more: certificate.settings + "[auth]\nmode = \"report\"\nfile = \"\(rights)\"")
            try group.waitUntilMet()
            let pages = try ["/metrics", "/metrics/apps"].map { try group[0].adminPage($0).text }
            let types = try Metrics(pages.joined()).types
            for row in try Released.rows("metrics.txt") {
                #expect(types[row[0]] == row[1], "\(row)")
            }
        }

        @Test func `every released variable has an effect`() throws {
            for row in try Released.rows("variables.txt") where row[0] != "library" {
                let name = row[1]
                let hasEffect =
                    switch (row[0], name) {
                    case ("node", "NOTIFY_SOCKET"): try tellsSystemd("READY=1")
                    case ("node", "WATCHDOG_USEC"): try tellsSystemd("WATCHDOG=1")
                    case ("node", "RUNTIME_DIRECTORY"): try getsResultOfReload(name)
                    case (_, "STATE_DIRECTORY"), (_, "XDG_STATE_HOME"), (_, "HOME"):
                        try holdsState(name, of: row[0] == "node" ? "serve" : "forward")
                    case ("node", _): try changesSettings(name)
                    case ("command", "DISCOVERY_NODES"): try namesNode(name)
                    case ("command", "DISCOVERY_ADMIN"): try namesAdminPort(name)
                    case ("command", "DISCOVERY_TIMEOUT"): try shortensDeadline(name)
                    case ("command", "DISCOVERY_TOKEN"), ("command", "DISCOVERY_TOKEN_FILE"):
                        try givesRights(name)
                    case ("command", "DISCOVERY_CA"), ("command", "DISCOVERY_CERT"),
                        ("command", "DISCOVERY_KEY"):
                        try isNeededForTLS(name)
                    case ("command", "KUBERNETES_SERVICE_HOST"),
                        ("command", "KUBERNETES_SERVICE_PORT"):
                        try namesAPIServer(name)
                    case ("command", "CONSUL_HTTP_TOKEN"), ("command", "CONSUL_HTTP_TOKEN_FILE"):
                        try sendsToConsul("X-Consul-Token: marker", name)
                    case ("command", "CONSUL_NAMESPACE"): try sendsToConsul("ns=marker", name)
                    case ("command", "CONSUL_PARTITION"):
                        try sendsToConsul("partition=marker", name)
                    case ("command", "CONSUL_HTTP_AUTH"): try sendsToConsul("Basic bWFya2Vy", name)
                    case ("command", "CONSUL_CACERT"), ("command", "CONSUL_CLIENT_CERT"),
                        ("command", "CONSUL_CLIENT_KEY"):
                        try isNeededForTLSToConsul(name)
                    default: try changesRegistration(name)
                    }
                #expect(hasEffect, "\(row)")
            }
        }

        // MARK: Probes

        /// A value that is valid as a name, a token and an address.
        private static let marker = "marker.invalid:1"

        private func changesSettings(_ name: String) throws -> Bool {
            let folder = try TemporaryFolder()
            try folder.write("empty.toml", "")
            let words = ["check-config", folder.path(of: "empty.toml")]
            let with = try FinishedCommand(words, Self.place.merging([name: Self.marker]) { $1 })
            let without = try FinishedCommand(words, Self.place)
            return with.code == 0 && with.output != without.output
        }

        /// A process on port 0 has no default folder.
        private func holdsState(_ name: String, of command: String) throws -> Bool {
            let (folder, port, node) = (
                try TemporaryFolder(), try ReservedPort(), try NodeProcess()
            )
            let more = command == "serve" ? ["--admin", ""] : ["--server", node.clientAddress]
            let child = try Command.start(
                [command, "--listen", port.address] + more, variables: [name: folder.path])
            defer { withExtendedLifetime((folder, port, node, child)) {} }
            return try eventually {
                try FileManager.default.subpathsOfDirectory(atPath: folder.path)
                    .contains { $0.hasSuffix("\(port.number)") }
            }
        }

        private func tellsSystemd(_ message: String) throws -> Bool {
            let folder = try TemporaryFolder()
            let manager = try DatagramSocket(path: folder.path(of: "notify"))
            let child = try ChildProcess(
                ChildProcess.discovery(), ["serve", "--listen", "127.0.0.1:0", "--admin", ""],
                environment: [
                    "NOTIFY_SOCKET": folder.path(of: "notify"), "WATCHDOG_USEC": "30000000",
                ])
            return withExtendedLifetime((folder, child)) {
                (0..<2).contains { _ in manager.receive().hasPrefix(message) }
            }
        }

        private func getsResultOfReload(_ name: String) throws -> Bool {
            let folder = try TemporaryFolder()
            let manager = try DatagramSocket(path: folder.path(of: "notify"))
            let child = try ChildProcess(
                ChildProcess.discovery(), ["serve", "--listen", "127.0.0.1:0", "--admin", ""],
                environment: ["NOTIFY_SOCKET": folder.path(of: "notify"), name: folder.path])
            guard manager.receive().hasPrefix("READY=1") else { return false }
            child.send(SIGHUP)
            let link = folder.path(of: "reload")
            defer { withExtendedLifetime((folder, child)) {} }
            return try eventually {
                try FileManager.default.contentsOfDirectory(atPath: folder.path).contains("reload")
                    && FileManager.default.destinationOfSymbolicLink(atPath: link) == "ok"
            }
        }

        /// Without the variable, the command waits 10 s for a node that does not respond.
        private func shortensDeadline(_ name: String) throws -> Bool {
            let silent = try CheckedService()
            silent.answer(nil)
            let start = ContinuousClock.now
            let ended = try FinishedCommand(["nodes", "--server", silent.url], [name: "100ms"])
            return withExtendedLifetime(silent) {
                ended.code == 3 && ContinuousClock.now - start < .seconds(8)
            }
        }

        private func namesNode(_ name: String) throws -> Bool {
            let node = try NodeProcess()
            return try FinishedCommand(["nodes"], [name: node.clientAddress]).output
                .contains(node.clientAddress)
        }

        private func namesAdminPort(_ name: String) throws -> Bool {
            let node = try NodeProcess()
            let ended = try FinishedCommand(
                ["top", "--once"], [name: "127.0.0.1:\(node.adminPort)"])
            return ended.code == 0 && ended.output.contains(":\(node.adminPort)")
        }

        /// The missing CA ends the importer once it has an address, and before it calls there.
        private func namesAPIServer(_ name: String) throws -> Bool {
            let (node, folder) = (try NodeProcess(), try TemporaryFolder())
            let words = [
                "kubernetes", "import", "--cluster", "c", "--server", node.clientAddress,
                "--env", "dev", "--api-ca", folder.path(of: "missing"),
            ]
            let all = [
                "KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": "\(node.port)",
            ]
            let with = try FinishedCommand(words, all)
            let without = try FinishedCommand(words, all.filter { $0.key != name })
            return withExtendedLifetime((node, folder)) {
                with.errors.contains("--api-ca:") && !without.errors.contains("--api-ca:")
            }
        }

        private func mirror(_ url: String, to node: NodeProcess) -> [String] {
            [
                "mirror", "consul", url, "--dc", "d", "--dry-run", "--env", "dev",
                "--server", node.clientAddress,
            ]
        }

        private func sendsToConsul(_ text: String, _ name: String) throws -> Bool {
            let (node, folder) = (try NodeProcess(), try TemporaryFolder())
            let consul = try CheckedService(status: 403)
            try folder.write("token", "marker")
            let value = name.hasSuffix("_FILE") ? folder.path(of: "token") : "marker"
            _ = try FinishedCommand(mirror(consul.url, to: node), [name: value])
            return withExtendedLifetime((node, folder)) {
                consul.requests.contains { $0.contains(text) }
            }
        }

        /// A node stands in for Consul. The mirror notices that only if the handshake succeeds.
        private func isNeededForTLSToConsul(_ name: String) throws -> Bool {
            let own = try TestCertificate("node")
            let node = try NodeProcess(
                own.settings + "client_ca = \"\(own.chain)\"\nclients = \"require\"\n")
            let words = mirror("https://127.0.0.1:\(try #require(node.securePort))", to: node)
            let all = [
                "CONSUL_CACERT": own.chain, "CONSUL_CLIENT_CERT": own.chain,
                "CONSUL_CLIENT_KEY": own.key,
            ]
            let with = try FinishedCommand(words, all)
            let without = try FinishedCommand(words, all.filter { $0.key != name })
            let refusal = "is a Discovery node"
            return withExtendedLifetime((own, node)) {
                with.errors.contains(refusal) && !without.errors.contains(refusal)
            }
        }

        private func register(at node: NodeProcess) -> [String] {
            ["register", "demo.app", "--addr", "http://h:1", "--server", node.clientAddress]
        }

        private func changesRegistration(_ name: String) throws -> Bool {
            let node = try NodeProcess()
            _ = try FinishedCommand(register(at: node), Self.place.merging([name: "marker"]) { $1 })
            return try node.get("/discovery/fetch/all").text.contains("\"marker\"")
        }

        private func givesRights(_ name: String) throws -> Bool {
            let guarded = try GuardedNode()
            let words = register(at: guarded.node) + Command.place
            let folder = try TemporaryFolder()
            try folder.write("token", GuardedNode.token)
            let value = name.hasSuffix("_FILE") ? folder.path(of: "token") : GuardedNode.token
            let with = try FinishedCommand(words, [name: value])
            let without = try FinishedCommand(words)
            return withExtendedLifetime((guarded, folder)) { with.code == 0 && without.code != 0 }
        }

        private func isNeededForTLS(_ name: String) throws -> Bool {
            let own = try TestCertificate("node")
            let node = try NodeProcess(
                own.settings + "client_ca = \"\(own.chain)\"\nclients = \"require\"\n")
            let words = ["nodes", "--server", "https://127.0.0.1:\(try #require(node.securePort))"]
            let all = [
                "DISCOVERY_CA": own.chain, "DISCOVERY_CERT": own.chain, "DISCOVERY_KEY": own.key,
            ]
            let with = try FinishedCommand(words, all)
            let without = try FinishedCommand(words, all.filter { $0.key != name })
            return withExtendedLifetime((own, node)) { with.code == 0 && without.code != 0 }
        }
    }
}
