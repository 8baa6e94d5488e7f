import TestSupport
import Testing

@testable import ProcessSupport

extension EndToEndTests.OneNode {
    /// Every limit has an answer, and ends nothing but what went over it.
    @Suite struct LimitTests {
        @Test func `the longest idle connection makes room for a newcomer`() throws {
            let node = try NodeProcess("[limits]\nconnections_max = 4\n")
            let served = try (0..<4).map { _ in try node.connect() }
            for client in served {
                #expect(try client.exchange(HTTPRequest.get("/discovery/nodes")).code == 0)
            }
            let newcomer = try node.connect()
            #expect(try newcomer.exchange(HTTPRequest.get("/discovery/nodes")).code == 0)
            #expect(try served[0].remainder() == "")
            #expect(try served[3].exchange(HTTPRequest.get("/discovery/nodes")).code == 0)
            let reason = ["reason": "connections"]
            #expect(
                try eventually {
                    try node.metric("discovery_connections_given_up_total", reason) >= 1
                })
            #expect(
                node.child.errors.wait(within: 2) { lines in
                    lines.first { $0.contains("all 4 connections are taken") }
                } != nil)
        }

        @Test func `idle connections to the admin port leave descriptors for others`() throws {
            OpenFiles.raiseLimit()
            let node = try NodeProcess(files: 400)
            let idle = try (0..<600).map { _ in try HTTPClient(port: node.adminPort) }
            #expect(try idle[0].remainder() == "")
            #expect(try node.register("a").code == 0)
            #expect(try node.adminPage("/livez").status == 200)
        }

        @Test func `a head that comes byte by byte is cut off`() throws {
            let node = try NodeProcess("[limits]\nhead_seconds = 1\n")
            let client = try node.connect()
            let head = Array(HTTPRequest.get("/discovery/nodes", ["a: bbbbbbbbbb"]).utf8)
            var sent = 0
            let took = try seconds {
                while sent < head.count, client.isSilent(for: 0.05) {
                    try client.send([head[sent]])
                    sent += 1
                }
            }
            #expect(sent < head.count)
            #expect(took > 0.9 && took < 2, "\(took) s")
            let answer = try client.remainder()
            #expect(answer.hasPrefix("HTTP/1.1 400 "))
            #expect(answer.hasSuffix("all request headers must arrive within 1 s"))
            let reason = ["reason": "headNotInTime"]
            #expect(
                try eventually {
                    try node.metric("discovery_malformed_requests_total", reason) == 1
                })
        }

        @Test func `idle connections are closed, but not while a poll is held on them`() throws {
            let node = try NodeProcess("[limits]\nhead_seconds = 1\nidle_seconds = 1\n")
            let poller = try node.connect()
            try poller.send(
                HTTPRequest.get("/discovery/polls?env=dev&appid=demo.app&latest_timestamp=0"))
            let mute = try node.connect()
            let idle = try node.connect()
            #expect(try idle.exchange(HTTPRequest.get("/discovery/nodes")).code == 0)
            #expect(try mute.remainder(within: 4) == "")
            #expect(try idle.remainder(within: 4) == "")
            #expect(poller.isSilent(for: 0.5))
            #expect(
                try node.connect().exchange(
                    HTTPRequest.post("/discovery/register", Form.register("a"))
                ).code == 0)
            #expect(try poller.reply(within: 2).json["data"]["demo.app"].hostnames == ["a"])
        }
    }
}
