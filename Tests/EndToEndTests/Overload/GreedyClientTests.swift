import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension EndToEndTests.UnderLoad {
    /// What a client without any token can do to others: not much. It comes from 127.0.0.2.
    @Suite struct GreedyClientTests {
        /// Defects: an update of 2 MB stalled a node for ten seconds; answers that nobody read took
        /// gigabytes; living providers were evicted meanwhile.
        @Test func `renewals are answered while a greedy client does its worst`() throws {
            OpenFiles.raiseLimit()
            let node = try NodeProcess(
                """
                [limits]
                memory_megabytes = 64
                connections_max = 300
                [registry]
                lease_seconds = 3

                """, loops: 2)
            let greedy = try node.connect(source: 2)
            try registerFat(100, by: greedy)
            #expect(try node.register("own").code == 0)
            let unknown = (0..<200).map { "appid=unknown\($0)&latest_timestamp=0" }
            let hosts = (0..<1_000).map { _ in ("hostname", "h1") }
            let requests = [
                HTTPRequest.get("/discovery/fetch?env=dev&appid=fat.app&status=1"),
                HTTPRequest.get("/discovery/fetch/all"),
                HTTPRequest.get("/discovery/polls?env=dev&\(unknown.joined(separator: "&"))"),
                HTTPRequest.post(
                    "/discovery/set",
                    Form.encode([("env", "dev"), ("appid", "fat.app"), ("zone", "sh001")] + hosts)),
                "POST /discovery/register HTTP/1.1\r\nHost: h\r\nContent-Length: 200000\r\n\r\n"
                    + String(repeating: "x", count: 100_000),
            ]
            var clients: [HTTPClient] = []
            var worst = 0.0
            for number in 0..<400 {
                let client = try node.connect(source: 2)
                _ = client.sendAll(Array(requests[number % requests.count].utf8))
                clients.append(client)
                var code = 0
                let took = try seconds {
                    code = try node.post("/discovery/renew", Form.key("own")).code
                }
                #expect(code == 0)
                worst = max(worst, took)
            }
            let resident = try node.metric("process_resident_memory_bytes") >> 20
            // In a debug build on a quiet machine: 0.02 s, 64 MB.
            #expect(worst < 0.5, "\(worst) s")
            // AddressSanitizer keeps for a while what is free.
            let isSanitized = ProcessInfo.processInfo.environment["ASAN_OPTIONS"] != nil
            #expect(resident < 200 || isSanitized, "\(resident) MB")
            #expect(try node.get("/discovery/fetch?env=dev&appid=demo.app&status=1").code == 0)
            clients = []
            #expect(node.stop() == .exited(0))
        }

        @Test func `each limit is logged once, with the address that has reached it`() throws {
            let node = try NodeProcess("[limits]\nmemory_megabytes = 64\n", loops: 2)
            let metadata = ("metadata", #"{"a":"\#(String(repeating: "x", count: 59_000))"}"#)
            let form = Form.register("", [metadata])
            var refusals = 0
            // Each request has a connection of its own, so both loops refuse some.
            for host in 0..<1_000 where refusals < 20 {
                let request = HTTPRequest.post("/discovery/register?hostname=h\(host)", form)
                if try node.connect(source: 2).exchange(request).code == -503 { refusals += 1 }
            }
            let huge = "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 9999999\r\n\r\n"
            for _ in 0..<20 { #expect(try node.connect(source: 2).exchange(huge).status == 413) }
            let idle = try (0..<40).map { _ in try HTTPClient(port: node.adminPort, source: 2) }
            #expect(try idle[0].remainder() == "")
            let lines = limitLines(of: node)
            #expect(lines.count == 3, "\(lines)")
            for limit in ["the instances on this node", "the request body", "all 32 connections"] {
                #expect(lines.count { $0.contains("by 127.0.0.2: \(limit)") } == 1, "\(lines)")
            }
        }

        /// Defect: one address could take all places in which questions wait.
        @Test(arguments: [25, 100])
        func `questions beyond address_percent are refused, and no others`(percent: Int) throws {
            OpenFiles.raiseLimit()
            let node = try NodeProcess("[limits]\naddress_percent = \(percent)\n")
            let why = HTTPRequest.get("/discovery/why?env=dev&appid=demo.app")
            let clients = try (0..<420).map { try node.connect(source: $0 < 400 ? 2 : 1) }
            for client in clients { #expect(try client.exchange(why).code == 0) }
            // After the pause the node finds all questions at once.
            try node.pause()
            for client in clients { try client.send(why) }
            node.child.send(SIGCONT)
            let codes = try clients.map { try $0.reply().code }
            #expect(codes[..<400].contains(-503) == (percent == 25))
            #expect(codes[400...].allSatisfy { $0 == 0 })
            let named = limitLines(of: node).map { $0.contains("127.0.0.2: too many questions") }
            #expect(named == (percent == 25 ? [true] : []))
        }

        /// Stops the node, and returns all that it has logged about limits.
        private func limitLines(of node: NodeProcess) -> [String] {
            #expect(node.stop() == .exited(0))
            #expect(node.child.errors.waitForEnd(within: 10))
            return node.child.errors.lines.filter { $0.contains("a limit is reached") }
        }

        @Test func `greedy polls for unknown apps go, and the poll of another stays`() throws {
            OpenFiles.raiseLimit()
            let node = try NodeProcess("[limits]\nmemory_megabytes = 64\n", loops: 2)
            func poll(_ apps: [String], source: UInt8) throws -> HTTPClient {
                let query = apps.map { "&appid=\($0)&latest_timestamp=0" }.joined()
                let client = try node.connect(source: source)
                _ = client.sendAll(Array(HTTPRequest.get("/discovery/polls?env=dev\(query)").utf8))
                return client
            }
            let own = try poll(["demo.app", "other.app"], source: 1)
            let greedy = try (0..<700).map { number in
                try poll((0..<200).map { "a\(number).\($0)" }, source: 2)
            }
            let line = node.child.errors.wait(within: 25) { lines in
                lines.first { $0.contains("by 127.0.0.2: all memory is taken") }
            }
            #expect(line != nil)
            #expect(eventually { greedy.contains { !$0.isSilent(for: 0) } })
            for client in greedy { client.close() }
            #expect(try node.holds(1))
            #expect(try node.register("a").code == 0)
            #expect(try own.reply().json["data"]["demo.app"].hostnames == ["a"])
        }

        @Test func `who asks too much waits, and nobody else does`() throws {
            let node = try NodeProcess(
                "[limits]\nclient_mode = \"enforce\"\nclient_requests_per_second = 1\n")
            #expect(try node.register("own").code == 0)
            let greedy = try node.connect(source: 2)
            let fetch = HTTPRequest.get("/discovery/fetch?env=dev&appid=demo.app&status=1")
            let renew = HTTPRequest.post("/discovery/renew", Form.key("own"))
            let burst = try seconds { for _ in 0..<10 { _ = try greedy.exchange(fetch) } }
            #expect(burst < 1)
            var codes: [Int] = []
            let waited = try seconds { codes.append(try greedy.exchange(fetch).code) }
            #expect(waited >= 1)
            let others = try seconds {
                for client in [greedy, try node.connect()] {
                    codes.append(try client.exchange(renew).code)
                }
                codes.append(try node.connect().exchange(fetch).code)
            }
            #expect(others < 0.5)
            #expect(codes == [0, 0, 0, 0])
            #expect(try node.metric("discovery_client_requests_late_total") == 1)
            // The page shows whole minutes, and one may have ended meanwhile.
            #expect(try node.adminPage("/clients").text.contains("\n127.0.0.2\t"))
        }

        /// Registers instances of `fat.app`, whose metadata takes six times as much in an answer.
        private func registerFat(_ count: Int, by client: HTTPClient) throws {
            let text = String(repeating: "<", count: 50_000)
            let metadata = ("metadata", #"{"discovery.lease":"1h","a":"\#(text)"}"#)
            for host in 0..<count {
                let form = Form.register("h\(host)", [("appid", "fat.app"), metadata])
                #expect(
                    try client.exchange(HTTPRequest.post("/discovery/register", form)).code == 0)
            }
        }

        @Test func `hundreds of renewals of a large instance hold nobody up`() throws {
            OpenFiles.raiseLimit()
            // A sanitized node takes longer than the default to come to the last connection.
            let node = try NodeProcess("limits.head_seconds = 300")
            #expect(try node.register("own").code == 0)
            try registerFat(1, by: node.connect(source: 2))
            let renewal = HTTPRequest.post(
                "/discovery/renew", Form.key("h0", [("appid", "fat.app")]))
            let clients = try (0..<500).map { _ in try node.connect(source: 2) }
            let alone = try seconds { _ = try clients[0].exchange(renewal) }
            for client in clients { try client.send(renewal) }
            var code = 0
            let took = try seconds {
                code = try node.post("/discovery/renew", Form.key("own")).code
            }
            // Behind all of them, the renewal would take 500 times as long as one.
            #expect(code == 0 && took < max(0.5, 50 * alone), "\(took) s, one alone \(alone) s")
            // The node closes a connection that is unread for 30 s, so the parsing comes last.
            let replies = try clients.map { try $0.reply() }
            for reply in replies { #expect(try reply.code == 0) }
        }
    }
}
