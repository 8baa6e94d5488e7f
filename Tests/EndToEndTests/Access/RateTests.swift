import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// An address that sends more requests than it may.
    @Suite struct RateTests {
        private let node: NodeProcess
        private let fetch = NodeProcess.fetch("infra.discovery")

        init() throws {
            node = try NodeProcess(
                """
                cluster.token = "0123456789abcdef"
                limits.client_mode = "enforce"
                limits.client_requests_per_second = 1
                """)
        }

        @Test func `more connections do not get around the rate`() throws {
            OpenFiles.raiseLimit()
            let clients = try (0..<250).map { _ in try node.connect() }
            // After the pause the node finds all requests at once.
            try node.pause()
            for client in clients { try client.send(HTTPRequest.get(fetch)) }
            node.child.send(SIGCONT)
            let codes = try clients.map { try $0.reply().code }
            #expect(Set(codes) == [0, -503])
            #expect(codes.filter { $0 == 0 }.count >= 110)
        }

        /// If these requests waited, at least every second round after the tenth would take a
        /// second.
        @Test func `renewals, deregistrations and other nodes never wait`() throws {
            let end = ContinuousClock.now + .seconds(30)
            for _ in 0..<100 {
                #expect(try node.get(fetch, ["Discovery-Token: 0123456789abcdef"]).code == 0)
                #expect(try node.get("/discovery/nodes").code == 0)
                #expect(try node.post("/discovery/renew", Form.key("a")).code == -404)
                #expect(try node.post("/discovery/renew", "env=dev").code == -400)
                #expect(try node.post("/discovery/cancel", Form.key("a")).code != -503)
                try #require(ContinuousClock.now < end)
            }
        }
    }
}
