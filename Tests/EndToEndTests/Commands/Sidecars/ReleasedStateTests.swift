import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `forward` of each release wrote the folder forward/ in front of the node of its store.db.
    /// When that node was down, it gave the responses in forward.json, and acknowledged
    /// registrations and deregistrations of all three APIs. 2.0.0 also has a list in gzip, and the
    /// report of a TTL check.
    @Suite struct ReleasedStateTests {
        private let state: TemporaryFolder
        private let nodePort: ReservedPort

        init() throws { (state, nodePort) = (try TemporaryFolder(), try ReservedPort()) }

        private func forward(from release: String) throws -> ForwarderProcess {
            let fixture = Released.fixture("\(release)/forward")
            // New files count as written a moment ago.
            for name in try FileManager.default.contentsOfDirectory(atPath: fixture.path) {
                try readdressed(Data(contentsOf: fixture.appending(path: name)))
                    .write(to: state.url.appending(path: name))
            }
            return try ForwarderProcess(to: [nodePort.address], flags: ["--state", state.path])
        }

        /// A file names its nodes, and `forward` drops the lists of other nodes.
        private func readdressed(_ file: Data) throws -> Data {
            let parts = file.split(separator: 0x0A, maxSplits: 2, omittingEmptySubsequences: false)
            let fields = String(decoding: parts[1], as: UTF8.self)
                .replacing(/"servers":\["[0-9.:]+"\]/, with: #""servers":["\#(nodePort.address)"]"#)
            try #require(file.starts(with: Self.checksum(of: file[parts[1].startIndex...])))
            let content = Data("\(fields)\n".utf8) + parts[2]
            return Self.checksum(of: content) + content
        }

        /// The first line of a file: FNV-1a of the rest.
        private static func checksum(of content: Data) -> Data {
            var hash: UInt64 = 0xCBF2_9CE4_8422_2325
            for byte in content { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
            return Data("\(String(hash, radix: 16))\n".utf8)
        }

        @Test(arguments: [("1.6.0", 4), ("2.0.0", 5)])
        func `saved lists are served while no node responds`(release: String, count: Int) throws {
            let forwarder = try forward(from: release)
            func text(_ value: Any) throws -> String {
                let data = try JSONSerialization.data(withJSONObject: value, options: .sortedKeys)
                return String(decoding: data, as: UTF8.self)
            }
            let file = try Data(contentsOf: Released.fixture("\(release)/forward.json"))
            let recorded = try #require(JSONSerialization.jsonObject(with: file) as? [String: Any])
            #expect(recorded.count == count)
            for (target, response) in recorded {
                let request = HTTPRequest.get(target, ["Accept: application/json"])
                let body = try HTTPClient(port: forwarder.port).exchange(request).body
                #expect(try text(JSONSerialization.jsonObject(with: Data(body))) == text(response))
            }
            #expect(!forwarder.child.errors.text.contains("unreadable"))
        }

        @Test(arguments: [("1.6.0", false), ("2.0.0", true)])
        func `kept writes take effect when a node returns`(release: String, hasReport: Bool) throws
        {
            let (forwarder, store) = (try forward(from: release), try TemporaryFolder())
            func exchange(_ request: String) throws -> HTTPReply {
                try HTTPClient(port: forwarder.port).exchange(request)
            }
            try StoreFixtureTests.install("\(release)/store.db", in: store)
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
            let checks = try node.get("/v1/health/checks/web").text
            #expect(checks.contains("late-ttl") && checks.contains("late-report") == hasReport)
            #expect(try Set(node.hostnames("orders")) == ["up", "overridden"])
            #expect(try node.get(NodeProcess.fetch("stock")).text.contains("127.0.1.2:9100"))
            withExtendedLifetime(store) {}
        }
    }
}
