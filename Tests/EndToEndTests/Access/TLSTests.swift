import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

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
            let made = try Command.run(["token", "new", "shop", "--write", "dev/*"])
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
