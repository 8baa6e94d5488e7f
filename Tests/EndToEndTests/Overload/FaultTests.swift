import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension EndToEndTests.UnderLoad {
    /// Faults of this node that these tests found, each named after what was wrong.
    @Suite struct FaultTests {
        @Test func `zones that look alike to people do not end the node`() throws {
            let node = try NodeProcess()
            // One letter, and a letter with an accent behind it.
            for zone in ["caf\u{E9}", "cafe\u{301}"] {
                #expect(try node.register("a", [("zone", zone)]).code == 0)
            }
            let zones = try node.metrics().samples.filter { $0.name == "discovery_instances" }
            #expect(zones.count == 6)
            #expect(node.stop() == .exited(0))
        }

        @Test func `thousands of zones make no page of thousands of lines`() throws {
            let node = try NodeProcess()
            let client = try node.connect()
            for start in stride(from: 0, to: 3000, by: 100) {
                let requests = (start..<start + 100).map {
                    let place = [("appid", "app\($0 / 100)"), ("zone", "z\($0)")]
                    return HTTPRequest.post("/discovery/register", Form.register("a", place))
                }
                try client.send(requests.joined())
                for _ in requests { #expect(try client.reply().code == 0) }
            }
            let metrics = try node.metrics()
            #expect(metrics.samples.count { $0.name == "discovery_instances" } == 2 * 1000)
            let listed = try metrics.sum("discovery_instances")
            #expect(try listed + metrics.sum("discovery_instances_unlisted") == 3001)
        }

        @Test func `set cannot gather more metadata than register may bring`() throws {
            let node = try NodeProcess("[registry]\nmetadata_bytes_max = 300\n")
            #expect(try node.register("a", [("metadata", "{}")]).code == 0)
            let value = String(repeating: "x", count: 200)
            func set(_ name: String) throws -> HTTPReply {
                let metadata = ("metadata", #"{"\#(name)":"\#(value)"}"#)
                return try node.post("/discovery/set", Form.key("a", [metadata]))
            }
            #expect(try set("one").code == 0)
            let second = try set("two")
            #expect(try second.code == -400)
            #expect(try second.message.contains("300"))
            // In the place of what is there it fits.
            #expect(try set("one").code == 0)
        }

        @Test func `a node without a descriptor left does not say that none is open`() throws {
            OpenFiles.raiseLimit()
            let node = try NodeProcess(files: 24)
            #expect(try node.adminPage("/livez").status == 200)
            let clients = try (0..<40).map { _ in try node.connect() }
            #expect(try eventually { try node.metric("discovery_accept_pauses_total") > 0 })
            let open = try node.metric("process_open_fds")
            // Some were open before the limit was set.
            #expect(open >= 24, "\(open)")
            for client in clients { client.close() }
        }

        @Test func `the operator gets in when all connections are taken`() throws {
            let node = try NodeProcess("[limits]\nconnections_max = 4\n")
            let held = try (0..<4).map { _ in try node.connect() }
            let poll = "/discovery/polls?env=dev&appid=nope&latest_timestamp=0"
            for client in held { try client.send(HTTPRequest.get(poll)) }
            #expect(try node.holds(4))
            let newcomer = try node.connect()
            #expect(try newcomer.exchange(HTTPRequest.get("/discovery/nodes")).status == 503)
            #expect(try node.adminPage("/livez").status == 200)
            #expect(try eventually { try node.metric("discovery_connections") >= 4 })
        }

        @Test func `polls that another loop answers are counted by their own route`() throws {
            let node = try NodeProcess(loops: 2)
            #expect(try node.register("a").code == 0)
            let request = HTTPRequest.get(
                "/discovery/poll?env=dev&appid=demo.app&latest_timestamp=9223372036854775807")
            let held = try (0..<40).map { _ in try node.connect() }
            for client in held { try client.send(request) }
            #expect(try node.holds(40))
            #expect(try node.register("b").code == 0)
            for client in held { #expect(try client.reply().code == 0) }
            let polls = ["route": "poll", "code": "0"]
            #expect(try eventually { try node.metric("discovery_requests_total", polls) == 40 })
            #expect(try node.metric("discovery_requests_total", ["route": "polls"]) == 0)
        }

        @Test func `waiters that also wait for missing applications share one answer`() throws {
            let node = try NodeProcess(loops: 2)
            #expect(try node.register("a").code == 0)
            let view = try node.get("/discovery/fetch?env=dev&appid=demo.app&status=1")
            let latest = try view.json["data"]["latest_timestamp"].int
            let target =
                "/discovery/polls?env=dev&appid=demo.app&latest_timestamp=\(latest)"
                + "&appid=nope&latest_timestamp=0"
            let held = try (0..<20).map { _ in try node.connect() }
            for client in held { try client.send(HTTPRequest.get(target)) }
            #expect(try node.holds(20))
            #expect(try node.register("b").code == 0)
            let bodies = Set(try held.map { try $0.reply().text })
            #expect(bodies.count == 1)
            #expect(bodies.first?.hasSuffix(#""error":{"-404":["nope"]},"message":"0"}"#) == true)
        }

        /// Both answers are large, and were written for the same change.
        @Test func `who waits by poll and by polls gets an answer of that kind each`() throws {
            let node = try NodeProcess(loops: 2)
            let metadata = ("metadata", #"{"a":"\#(String(repeating: "x", count: 50_000))"}"#)
            for host in ["a", "b", "c"] { #expect(try node.register(host, [metadata]).code == 0) }
            let view = try node.get("/discovery/fetch?env=dev&appid=demo.app&status=1")
            let latest = try view.json["data"]["latest_timestamp"].int
            let target = "?env=dev&appid=demo.app&latest_timestamp=\(latest)"
            let clients = try (0..<20).map { _ in try node.connect() }
            for (number, client) in clients.enumerated() {
                let route = number % 2 == 0 ? "poll" : "polls"
                try client.send(HTTPRequest.get("/discovery/\(route)\(target)"))
            }
            #expect(try node.holds(20))
            #expect(try node.register("d", [metadata]).code == 0)
            for (number, client) in clients.enumerated() {
                let data = try client.reply().json["data"]
                let app = try number % 2 == 0 ? data : data["demo.app"]
                #expect(try app.hostnames == ["a", "b", "c", "d"], "\(number)")
            }
        }

        @Test func `a log that nobody reads stops no request`() throws {
            let node = try NodeProcess(
                """
                [registry]
                lease_seconds = 1
                eviction_percent_per_minute = 100
                self_preservation_percent = 100

                """)
            node.child.errors.stopReading()
            let client = try node.connect()
            for start in stride(from: 0, to: 2_000, by: 100) {
                let requests = (start..<start + 100).map {
                    HTTPRequest.post("/discovery/register", Form.register("host\($0)"))
                }
                try client.send(requests.joined())
                for _ in requests { #expect(try client.reply().code == 0) }
            }
            #expect(try eventually { try node.metric("discovery_evicted_total") == 2_000 })
            #expect(try node.get("/discovery/nodes").code == 0)
        }

        @Test func `another program of the machine cannot talk to the parser of a node`() throws {
            let node = try NodeProcess()
            #expect(try localSockets(of: node.child.id).isEmpty)
        }

        /// The names of the local sockets on which the process listens.
        private func localSockets(of process: pid_t) throws -> [String] {
            let folder = "/proc/\(process)/fd"
            let files = FileManager.default
            let sockets = try files.contentsOfDirectory(atPath: folder).map {
                try files.destinationOfSymbolicLink(atPath: "\(folder)/\($0)")
            }
            let table = try Self.whole("/proc/net/unix")
            return table.split(separator: "\n").compactMap { line in
                let fields = line.split(separator: " ")
                guard fields.count == 8, fields[3] == "00010000", fields[7].hasPrefix("@"),
                    sockets.contains("socket:[\(fields[6])]")
                else { return nil }
                return String(fields[7].dropFirst())
            }
        }

        /// Reads to the end. Foundation stops after the first page of a file that has no size.
        private static func whole(_ path: String) throws -> String {
            let file = unsafe open(path, O_RDONLY | O_CLOEXEC)
            guard file >= 0 else { throw Failure("\(path): errno \(errno)") }
            defer { close(file) }
            var (text, piece) = ([UInt8](), [UInt8](repeating: 0, count: 65_536))
            while true {
                let count = unsafe read(file, &piece, piece.count)
                if count <= 0 { return String(decoding: text, as: UTF8.self) }
                text += piece[..<count]
            }
        }
    }
}
