import Glibc
import TestSupport
import Testing

@testable import DiscoveryHTTP

/// Requests that all arrive for the same turn, which has work for a few of them.
@Suite(.serialized, .onOwnThread, .withBothEngines) struct TurnBudgetTests {
    private let server: TestServer
    private let sockets: [TestSocket]

    init() throws {
        var limits = HTTPLimits()
        limits.turnWorkMax = 16 * 1024
        let server = try TestServer(logsAll: true, limits)
        (self.server, sockets) = (server, (0..<100).map { _ in server.connect() })
        try #require(server.statistics { $0.connectionsOpen == 100 }.connectionsOpen == 100)
        // One event each makes libevent's list of events grow until it has room for all.
        for _ in 0..<3 {
            sendTogether(sockets.map { _ in Self.get("/now") })
            for socket in sockets { _ = socket.receiveReply() }
        }
    }

    private static func get(_ target: String) -> String {
        "GET \(target) HTTP/1.1\r\nHost: h\r\n\r\n"
    }

    /// Small, but not cheap: by its items, or by its bytes.
    private static let queries = [
        String(repeating: "a,", count: 20), String(repeating: "a", count: 3_000),
    ]

    /// The loop's own thread sends them, so its next turn finds all of them.
    private func sendTogether(_ texts: [String]) {
        let pairs = zip(sockets, texts).map { ($0.descriptor, Array($1.utf8)) }
        server.group.handles[0].perform { _ in
            for (descriptor, bytes) in pairs { _ = unsafe write(descriptor, bytes, bytes.count) }
        }
    }

    /// The paths of the next requests that the delegate gets.
    private func nextPaths(_ count: Int) -> [String] {
        (0..<count).compactMap { _ in
            guard case .received(_, let text) = server.events.next() else { return nil }
            return String(text.dropFirst("get ".count).prefix { $0 != "|" })
        }
    }

    @Test func `requests that are read and answered in batches get their own replies`() {
        let padding = { String(repeating: "a", count: $0 % 10 == 0 ? 3_000 : $0) }
        sendTogether((0..<100).map { Self.get("/park?\($0)\(padding($0))") })
        let held: [(ticket: Ticket, text: String)] = (0..<100).compactMap { _ in
            guard case .received(let ticket, let text) = server.events.next() else { return nil }
            return (ticket, text)
        }
        let head = ReplyHead(status: 200, reason: "OK", contentType: "text/plain")
        server.group.handles[0].perform { loop in
            loop.batchingReplies {
                for (index, request) in held.enumerated() {
                    let bytes = Array(request.text.utf8)
                    if index % 3 == 0 { loop.reply(request.ticket, head, SharedBody(bytes)) }
                    // After the other one, this reply is stale.
                    loop.reply(request.ticket, head, bytes.span)
                }
            }
        }
        for (index, socket) in sockets.enumerated() {
            #expect(socket.receiveReply()?.body.contains("|\(index)\(padding(index)) ") == true)
        }
        #expect(server.statistics { $0.staleReplies == 34 }.staleReplies == 34)
    }

    @Test(arguments: queries)
    func `a cheap request overtakes the costly ones that do not fit into the turn`(_ query: String)
        throws
    {
        let before = server.group.handles[0].statistics().turns
        sendTogether((0..<99).map { Self.get("/\($0)?\(query)") } + [Self.get("/cheap")])
        let paths = nextPaths(100)
        #expect(try #require(paths.firstIndex(of: "/cheap")) < 10)
        #expect(Set(paths).count == 100)
        for socket in sockets { #expect(socket.receiveReply()?.status == 200) }
        #expect(server.statistics { $0.turns >= before + 10 }.turns >= before + 10)
    }

    @Test(arguments: queries + [String(repeating: "a", count: 6_000)])
    func `a connection's cheap request stays behind its costly one`(_ query: String) {
        let pair = Self.get("/costly?\(query)") + Self.get("/cheap")
        sendTogether(sockets.map { _ in pair + pair })
        for socket in sockets {
            for path in ["/costly", "/cheap", "/costly", "/cheap"] {
                #expect(socket.receiveReply()?.body.hasPrefix("get \(path)|") == true)
            }
        }
    }

    @Test func `cheap requests never wait in line, though they fill the turn`() {
        let query = String(repeating: "a", count: 900)
        sendTogether((0..<99).map { Self.get("/\($0)?\(query)") } + [Self.get("/last")])
        #expect(nextPaths(100) == (0..<99).map { "/\($0)" } + ["/last"])
    }
}
