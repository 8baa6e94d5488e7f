import TestSupport
import Testing

@testable import ProcessSupport

extension EndToEndTests.UnderLoad {
    /// Polls that wait: told once, all of them, and forgotten when their client goes.
    @Suite(.alsoOverTLS, .alsoThroughForwarder) struct LongPollTests {
        private func polls(_ apps: [(String, Int)]) -> String {
            let query = apps.map { "appid=\($0.0)&latest_timestamp=\($0.1)" }
            return "/discovery/polls?env=dev&hostname=h&\(query.joined(separator: "&"))"
        }

        private func park(_ count: Int, _ node: NodeProcess, _ target: String) throws
            -> [HTTPClient]
        {
            let request = HTTPRequest.get(target)
            let clients = try (0..<count).map { _ in try node.connect() }
            for client in clients { try client.send(request) }
            guard try node.holds(count, within: 30) else { throw Failure("not all are held") }
            return clients
        }

        @Test(arguments: [1, 2])
        func `two thousand polls are woken by one registration with equal bytes`(_ loops: Int)
            throws
        {
            OpenFiles.raiseLimit()
            let node = try NodeProcess(loops: loops)
            #expect(try node.register("a").code == 0)
            // Two thousand handshakes would take seconds.
            let count = AlsoOverTLS.isOn ? 320 : 2000
            let clients = try park(count, node, polls([("demo.app", try node.latest())]))
            if loops == 2 {
                // The kernel spreads connections over both; each has its share of waiters.
                for loop in ["0", "1"] {
                    #expect(
                        try eventually {
                            try node.metric("discovery_connections", ["loop": loop]) > 100
                        })
                }
            }
            #expect(try node.register("b").code == 0)
            let first = try clients[0].reply()
            #expect(try first.json["data"]["demo.app"].hostnames == ["a", "b"])
            for client in clients.dropFirst() { #expect(try client.reply().body == first.body) }
            #expect(try node.metric("discovery_pollers") == 0)
            #expect(try node.metric("discovery_poll_wake_total", ["reason": "change"]) == count)
            let answered = ["route": "polls", "code": "0"]
            #expect(
                try eventually { try node.metric("discovery_requests_total", answered) == count })
            for client in clients { #expect(client.isSilent(for: 0)) }
        }

        @Test(arguments: ["close", "reset", "half-close"])
        func `polls whose clients hang up are forgotten at once`(_ how: String) throws {
            let node = try NodeProcess()
            var clients = try park(200, node, polls([("nope", 0)]))
            #expect(try node.metric("discovery_apps_known") == 2)
            for client in clients {
                switch how {
                case "close": client.close()
                case "reset": client.reset()
                default: client.endSending()
                }
            }
            let took = try seconds {
                let areGone = try node.holds(0, within: 2)
                #expect(areGone)
            }
            #expect(took < 0.5, "\(took) s")
            clients = []
            #expect(try node.metric("discovery_poll_wake_total", ["reason": "closed"]) == 200)
            // What was kept for them only is gone too.
            #expect(try node.metric("discovery_apps_known") == 1)
            #expect(try node.register("a", [("appid", "nope")]).code == 0)
            #expect(try eventually { try node.metric("discovery_connections") == 2 })
        }

        @Test func `a client's own time limit ends its poll 20 ms earlier`() throws {
            let node = try NodeProcess()
            for route in ["poll", "polls"] {
                #expect(try node.register("a").code == 0)
                let target = polls([("demo.app", try node.latest())])
                    .replacing("polls", with: route)
                let took = try seconds {
                    let reply = try node.get(target, ["x1-bmspy-timeout: 520"])
                    #expect(try reply.code == -304)
                }
                #expect(took > 0.49 && took < 1.5, "\(route): \(took) s")
            }
            let ended = try node.metric("discovery_poll_wake_total", ["reason": "timeout"])
            #expect(ended == 2)
        }

        @Test func `a change of many instances at once is told as a few`() throws {
            let node = try NodeProcess("[polls]\ncoalesce_milliseconds = 200\n")
            #expect(try node.register("a").code == 0)
            var consumer = try Consumer(node)
            _ = try consumer.next()
            try consumer.hang()
            let registers = (0..<50).map {
                HTTPRequest.post("/discovery/register", Form.register("h\($0)"))
            }
            let client = try node.connect()
            try client.send(registers.joined())
            for _ in registers { #expect(try client.reply().code == 0) }
            var answers = 0
            while try consumer.next().count < 51 {
                answers += 1
                try #require(answers < 10, "told of every single one")
            }
        }
    }
}
