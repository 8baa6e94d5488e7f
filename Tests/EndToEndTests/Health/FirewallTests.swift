import Glibc
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// A firewall between a node and a provider that runs.
    @Suite(.serialized, .enabled(if: PrivateNetwork.isAvailable)) struct FirewallTests {
        /// `reject` alone answers with ICMP.
        @Test(arguments: ["drop", "reject", "reject with icmpx admin-prohibited"])
        func `a firewall that begins to block probes takes nobody out`(verdict: String) async {
            await #expect(processExitsWith: .success) { [verdict = verdict as String] in
                let network = try PrivateNetwork()
                let node = try NodeProcess()
                let proxy = try TCPProxy(to: node.port)
                let provider = try ProviderProcess("a", at: node, through: proxy.address)
                try network.filter(port: provider.process.port, verdict)
                proxy.set(.broken)
                #expect(try eventually { try node.probes("unknown") == 4 })
                #expect(try node.upHosts == ["a"] && node.probes("refused") == 0)
                withExtendedLifetime(provider) {}
            }
        }

        @Test func `a firewall that has always sent resets takes nobody out`() async {
            await #expect(processExitsWith: .success) {
                let network = try PrivateNetwork()
                let node = try NodeProcess()
                let (listener, port) = try LoopbackSocket.listen()
                defer { close(listener) }
                try network.filter(port: port, "reject with tcp reset")
                let client = try node.connect()
                let form = Form.register("a", [("addrs", "http://127.0.0.1:\(port)")])
                #expect(
                    try client.exchange(HTTPRequest.post("/discovery/register", form)).code == 0)
                #expect(try eventually { try node.probes("refused") == 1 })
                client.close()
                #expect(try eventually { try node.probes("refused") == 2 })
                #expect(try node.upHosts == ["a"])
            }
        }
    }
}
