import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `forward --state` of release 1.6.0 wrote the folder forward/ in front of the node of
    /// store.db. When that node was down, it gave the responses in forward.json, and
    /// acknowledged registrations and deregistrations of all three APIs.
    @Suite struct ReleasedStateTests {
        private let state: TemporaryFolder
        private let nodePort: ReservedPort
        private let forwarder: ForwarderProcess

        init() throws {
            (state, nodePort) = (try TemporaryFolder(), try ReservedPort())
            let fixture = Released.fixture("1.6.0/forward")
            // New files count as written a moment ago.
            for name in try FileManager.default.contentsOfDirectory(atPath: fixture.path) {
                let text = try String(contentsOf: fixture.appending(path: name), encoding: .utf8)
                try state.write(name, Self.readdressed(text, to: nodePort.address))
            }
            forwarder = try ForwarderProcess(
                to: [nodePort.address], flags: ["--state", state.path])
        }

        /// A list names its nodes, and `forward` drops the lists of other nodes.
        private static func readdressed(_ file: String, to address: String) throws -> String {
            let parts = file.split(separator: "\n", maxSplits: 1)
            try #require(parts[0] == checksum(of: parts[1]))
            let content = parts[1].replacing(
                /"servers":\["[0-9.:]+"\]/, with: #""servers":["\#(address)"]"#)
            return "\(checksum(of: content))\n\(content)"
        }

        /// FNV-1a, which the files of 1.6.0 have in their first line.
        private static func checksum(of content: Substring) -> String {
            var hash: UInt64 = 0xCBF2_9CE4_8422_2325
            for byte in content.utf8 { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
            return String(hash, radix: 16)
        }

        private func exchange(_ request: String) throws -> HTTPReply {
            try HTTPClient(port: forwarder.port).exchange(request)
        }

        @Test func `the lists of 1.6.0 are served while no node responds`() throws {
            func text(_ value: Any) throws -> String {
                let data = try JSONSerialization.data(withJSONObject: value, options: .sortedKeys)
                return String(decoding: data, as: UTF8.self)
            }
            let file = try Data(contentsOf: Released.fixture("1.6.0/forward.json"))
            let recorded = try #require(JSONSerialization.jsonObject(with: file) as? [String: Any])
            #expect(recorded.count == 4)
            for (target, response) in recorded {
                let body = try exchange(HTTPRequest.get(target, ["Accept: application/json"])).body
                #expect(try text(JSONSerialization.jsonObject(with: Data(body))) == text(response))
            }
            #expect(!forwarder.child.errors.text.contains("unreadable"))
        }

        @Test func `the writes of 1.6.0 take effect when a node returns`() throws {
            let store = try TemporaryFolder()
            try StoreFixtureTests.install("1.6.0/store.db", in: store)
            let node = try NodeProcess(
                NodeProcess.foreignProtocols,
                flags: ["--store", store.path, "--listen", nodePort.address])
            // The two registrations with a lease wait for their heartbeats.
            let renewal = "env=dev&zone=sh001&appid=stock&hostname=b"
            let heartbeat = HTTPRequest.head("PUT", "/eureka/apps/ORDERS/up", ["Content-Length: 0"])
            let isDelivered = try eventually(within: 20) {
                try exchange(HTTPRequest.post("/discovery/renew", renewal)).code == 0
                    && exchange(heartbeat + "\r\n").status == 200
                    && !FileManager.default.contentsOfDirectory(atPath: state.path)
                        .contains { $0.hasPrefix("write-") }
            }
            #expect(isDelivered && !forwarder.child.errors.text.contains("is dropped"))
            let (stock, web) = (try node.hostnames("stock"), try node.hostnames("web"))
            #expect(!stock.contains("a") && stock.contains("b"))
            #expect(!web.contains("plain@127.0.0.1") && web.contains("late@127.0.0.1"))
            #expect(try node.get("/v1/health/checks/web").text.contains("late-ttl"))
            #expect(try Set(node.hostnames("orders")) == ["up", "overridden"])
            #expect(try node.get(NodeProcess.fetch("stock")).text.contains("127.0.1.2:9100"))
            withExtendedLifetime(store) {}
        }
    }
}
