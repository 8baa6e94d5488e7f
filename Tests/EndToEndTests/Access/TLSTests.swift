import AsyncHTTPClient
import DiscoveryClient
import Foundation
import NIOCore
import NIOHTTP1
import NIOSSL
import TestSupport
import Testing

extension SideBySideTests {
    /// A node with an address for TLS.
    @Suite(.serialized) struct TLSTests {
        private let folder: TemporaryFolder
        private let chain: String
        private let key: String

        init() throws {
            folder = try TemporaryFolder()
            (chain, key) = (folder.path(of: "node.crt"), folder.path(of: "node.key"))
            try SelfSigned.make(chain: chain, key: key, name: "first")
        }

        private func makeNode() throws -> NodeProcess {
            try NodeProcess(
                """
                [tls]
                listen = "127.0.0.1:0"
                certificate = "\(chain)"
                key = "\(key)"
                """)
        }

        private func makeHTTPClient() -> AsyncHTTPClient.HTTPClient {
            var tls = TLSConfiguration.makeClientConfiguration()
            tls.trustRoots = .file(chain)
            return AsyncHTTPClient.HTTPClient(configuration: .init(tlsConfiguration: tls))
        }

        @Test func `the Swift library registers and polls over TLS, and learns the other nodes`()
            async throws
        {
            let node = try makeNode()
            let port = try #require(node.securePort)
            var configuration = ClientConfiguration(
                nodes: ["127.0.0.1:\(port)"], env: NodeProcess.env, zone: NodeProcess.zone,
                hostname: "me")
            configuration.usesTLS = true
            configuration.gracePeriod = .zero
            configuration.registrations = [
                Registration(appID: "demo.app", addresses: ["http://127.0.0.1:80"])
            ]
            let http = makeHTTPClient()
            let client = try RegistryClient(configuration, httpClient: http)
            let running = Task { await client.run() }
            let picker = await client.picker(for: "demo.app")
            let end = ContinuousClock.now + .seconds(10)
            while picker.pick() == nil, ContinuousClock.now < end {
                try await Task.sleep(for: .milliseconds(10))
            }
            #expect(picker.pick()?.url == "http://127.0.0.1:80")
            running.cancel()
            await running.value
            try await http.shutdown()
            let infra = try node.get("/discovery/fetch?env=dev&appid=infra.discovery&status=1")
            #expect(infra.text.contains("\"https://127.0.0.1:\(port)\""), "\(infra.text)")
            #expect(try node.hostnames() == [], "it has left at the end")
        }

        @Test func `a new certificate is used at once, and a wrong one is not`() async throws {
            let node = try makeNode()
            let port = try #require(node.securePort)
            let url = "https://127.0.0.1:\(port)/discovery/nodes"
            /// Whether a client that trusts only the present certificate is answered.
            func isTrusted() async throws -> Bool {
                let http = makeHTTPClient()
                let answer = await Task { try await http.get(url: url).get().status }.result
                try await http.shutdown()
                if case .success(.ok) = answer { return true }
                return false
            }
            #expect(try await isTrusted())
            let ends = try node.metric("discovery_certificate_expires_seconds")
            #expect(ends > Int(Date().timeIntervalSince1970))
            try SelfSigned.make(chain: chain, key: key, name: "second")
            let end = ContinuousClock.now + .seconds(10)
            while try await !isTrusted(), ContinuousClock.now < end {}
            #expect(try await isTrusted())
            try folder.write("node.key", "no key")
            #expect(try eventually { try node.metric("discovery_certificate_problem") == 1 })
            #expect(try await isTrusted())
        }

        /// The addresses in `nodes` cannot be called without TLS: nobody listens there.
        @Test func `nodes meet and replicate over TLS, and commands ask them`() throws {
            let port = try ReservedPort()
            let seats = try (1...3).map { number in
                let own = try ReservedPort()
                return NodeGroup.Seat(
                    name: "node\(number)", zone: "sh001", port: own,
                    address: "127.0.0.\(number):\(own.number)")
            }
            let group = try NodeGroup(seats) { seat in
                let host = seat.address.split(separator: ":")[0]
                return NodeGroup.settings(
                    of: seat, among: seats, "token = \"0123456789abcdef\"",
                    """
                    [tls]
                    listen = "\(host):\(port.number)"
                    certificate = "\(chain)"
                    key = "\(key)"
                    peers = true
                    ca = "\(chain)"
                    """)
            }
            try group.waitUntilMet()
            #expect(try group[0].register("a").code == 0)
            #expect(try eventually { try group[2].hostnames() == ["a"] })
            let server = "https://127.0.0.3:\(port.number)"
            let arguments = ["fetch", "demo.app", "--env", "dev", "--server", server]
            let program = try ChildProcess.discovery()
            let fetch = try ChildProcess(program, arguments, environment: ["DISCOVERY_CA": chain])
            #expect(fetch.waitForEnd(within: 20) == .exited(0), "\(fetch.errors.text)")
            #expect(fetch.output.text.contains("http://"))
            let stranger = try ChildProcess(program, arguments)
            #expect(stranger.waitForEnd(within: 20) != .exited(0))
            #expect(stranger.errors.text.contains("certificate"))
        }

        @Test func `discovery forward gives a plain client TLS and a token`() throws {
            let made = try ClientCommandTests.run(["token", "new", "shop", "--write", "dev/*"])
            let token = try #require(made.errors.split(separator: "\n").last)
            try folder.write("auth.toml", made.output)
            let node = try NodeProcess(
                """
                [tls]
                listen = "127.0.0.1:0"
                certificate = "\(chain)"
                key = "\(key)"
                [auth]
                mode = "enforce"
                file = "\(folder.path(of: "auth.toml"))"
                [cluster]
                token = "0123456789abcdef"
                """)
            let port = try #require(node.securePort)
            let forwarder = try ForwarderProcess(
                to: ["https://127.0.0.1:\(port)"],
                environment: ["DISCOVERY_CA": chain, "DISCOVERY_TOKEN": String(token)])
            let client = try HTTPClient(port: forwarder.port)
            #expect(try node.register("a").code == -403)
            #expect(
                try client.exchange(
                    HTTPRequest.post("/discovery/register", Form.register("a"))
                ).code == 0)
            #expect(try node.hostnames() == ["a"])
            let nodes = try client.exchange(HTTPRequest.get(NodeProcess.fetch("infra.discovery")))
            #expect(nodes.text.contains("\"addrs\":[\"http://localhost\"]"), "\(nodes.text)")
            let latest = try node.latest()
            try client.send(
                HTTPRequest.get(
                    "/discovery/polls?env=dev&appid=demo.app&latest_timestamp=\(latest)"))
            let other = try HTTPClient(port: forwarder.port)
            #expect(
                try other.exchange(
                    HTTPRequest.post("/discovery/register", Form.register("b"))
                ).code == 0)
            #expect(try client.reply().text.contains("\"b\""))
            // Defect: the metadata of providers was changed, too.
            let place = "{\"addr\":\"10.9.9.9:1\"}"
            let form = Form.register("c", [("metadata", place)])
            #expect(try other.exchange(HTTPRequest.post("/discovery/register", form)).code == 0)
            let fetched = try other.exchange(HTTPRequest.get(NodeProcess.fetch("demo.app")))
            #expect(fetched.text.contains(place))
            // Defect: the node held the poll of a client that had gone, for half a minute.
            try other.send(
                HTTPRequest.get(
                    "/discovery/polls?env=dev&appid=demo.app&latest_timestamp=\(try node.latest())")
            )
            #expect(try node.holds(1))
            other.close()
            #expect(try node.holds(0))
        }

        @Test func `a node does not start with a certificate that it cannot use`() throws {
            try folder.write("node.crt", "no certificate")
            let node = try NodeProcess(
                "[tls]\nlisten = \"127.0.0.1:0\"\ncertificate = \"\(chain)\"\nkey = \"\(key)\"\n",
                admin: "", waits: false)
            #expect(node.child.waitForEnd(within: 10) == .exited(1))
            #expect(eventually { node.child.errors.text.contains(chain) })
        }
    }
}
