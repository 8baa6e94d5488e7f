import Testing

@testable import DiscoveryHTTP

/// Responses to checks, which are read more leniently than those of nodes.
@Suite struct ProbeReplyTests {
    private static let cut = ProbeOutcome.broken(reason: "the response stops within its head")
    private static let foreign = ProbeOutcome.broken(reason: "the response is not HTTP/1")
    private static let long = String(repeating: "a", count: 100)

    @Test(
        arguments: [
            ("HTTP/1.1 200 OK\n\n", .status(200), false),
            ("HTTP/1.0  204\t\n\r\n", .status(204), true),
            ("HTTP/1.1 200\r\nno colon\r\ncontent-LENGTH:  2 \n\nok", .status(200), true),
            ("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok", .status(200), false),
            ("HTTP/1.1 200 OK\r\nContent-Length: -9\r\n\r\n", .status(200), true),
            ("HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n1\r\na\r\n", .status(200), false),
            (
                "HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n1\r\na\r\n0\r\n\r\n", .status(200),
                true
            ),
            ("HTTP/1.1 500 X\n\n" + long, .status(500), true),
            ("HTTP/1.1 200 OK\nA: " + long, .status(200), true),
            (
                "HTTP/1.1 302 X\nLocation: /a \nLocation: /b\n\n",
                .status(302, location: [47, 97]), false
            ),
            ("HTTP/1.1 103 X\nLocation: /a\n\nHTTP/1.1 304 X\n\n", .status(304), true),
            ("HTTP/1.1 101 X\n\n", .status(101), true), ("HTTP/1.1 100 X\n\n", nil, false),
            ("HTTP/1.1 200 OK", nil, false), ("HTTP/1.1 200 OK\r\n", cut, false),
            ("HTTP/1.1 200 OK\r\nA: b\r\n\r", cut, false), ("SSH", foreign, true),
            ("\n", foreign, true), ("HTTP/1.1 2000\n\n", foreign, true),
            ("HTTP/1.1 099\n\n", foreign, true), ("HTTP/2 200\n\n", foreign, true),
            ("HTTP/1.1\n\n", foreign, true), ("HTTP/1.1 200 " + long, foreign, true),
            (String(repeating: "HTTP/1.1 100 X\n\n", count: 9), foreign, true),
        ] as [(String, ProbeOutcome?, Bool)])
    func `a response means the same in pieces of any size`(
        text: String, outcome: ProbeOutcome?, isComplete: Bool
    ) {
        let bytes = Array(text.utf8)
        for size in 1...bytes.count {
            var reply = ProbeReply(headBytesMax: 100, bodyBytesMax: 50)
            for start in stride(from: 0, to: bytes.count, by: size) {
                let piece = Array(bytes[start...].prefix(size))
                reply.read(piece.span)
            }
            #expect(reply.outcome == outcome && reply.isComplete == isComplete)
        }
    }
}
