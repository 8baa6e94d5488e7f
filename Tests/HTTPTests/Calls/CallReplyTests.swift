import TestSupport
import Testing

@testable import DiscoveryHTTP

private let head = "HTTP/1.1 200 OK\r\n"

struct ReplyCase: CustomTestStringConvertible, Sendable {
    let name: String
    let bytes: String
    var body = ""
    var status = 200
    var keeps = true
    /// The end of the stream ends the reply.
    var needsEnd = false
    var violation: Violation?

    var testDescription: String { name }
}

private func refused(_ name: String, _ bytes: String, _ violation: Violation) -> ReplyCase {
    ReplyCase(name: name, bytes: bytes, violation: violation)
}

@Suite(.serialized, .onOwnThread) struct `The reply reader` {
    static let read: [ReplyCase] = [
        ReplyCase(name: "a length", bytes: "\(head)Content-Length: 2\r\n\r\nok", body: "ok"),
        ReplyCase(name: "no body", bytes: "\(head)Content-Length: 0\r\n\r\n"),
        ReplyCase(name: "no reason", bytes: "HTTP/1.1 200\r\ncontent-length:0\r\n\r\n"),
        ReplyCase(
            name: "204", bytes: "HTTP/1.1 204 No Content\r\n\r\n", status: 204),
        ReplyCase(
            name: "304 with a length", bytes: "HTTP/1.1 304 X\r\nContent-Length: 9\r\n\r\n",
            status: 304),
        ReplyCase(
            name: "chunks",
            bytes: "\(head)transfer-encoding: Chunked\r\n\r\n1\r\no\r\n0A\r\n"
                + "0123456789\r\n000\r\nX: y\r\n\r\n", body: "o0123456789"),
        ReplyCase(
            name: "until close", bytes: "\(head)\r\nok", body: "ok", keeps: false, needsEnd: true),
        ReplyCase(
            name: "close", bytes: "\(head)Connection: x, Close\r\nContent-Length: 0\r\n\r\n",
            keeps: false),
        ReplyCase(
            name: "HTTP/1.0", bytes: "HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n",
            keeps: false),
        ReplyCase(
            name: "HTTP/1.0 kept",
            bytes: "HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nContent-Length: 0\r\n\r\n"),
        ReplyCase(
            name: "interim replies",
            bytes: "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nContent-Length: 9\r\n\r\n"
                + "\(head)Content-Length: 2\r\n\r\nok", body: "ok"),
        ReplyCase(
            name: "as much as there may be",
            bytes: "\(head)Content-Length: 20\r\n\r\n"
                + String(repeating: "x", count: 20), body: String(repeating: "x", count: 20)),
    ]

    static let refusals: [ReplyCase] = [
        refused("another protocol", "RTSP/1.0 200 OK\r\n", .unsupportedVersion),
        refused("HTTP/2", "HTTP/2 200\r\n", .unsupportedVersion),
        refused("an empty line first", "\r\n\(head)", .unsupportedVersion),
        refused("HTTP/1.2", "HTTP/1.2 200 OK\r\n", .unsupportedVersion),
        refused("a short status", "HTTP/1.1 20\r\n", .unsupportedVersion),
        refused("a long status", "HTTP/1.1 2000 OK\r\n", .unsupportedVersion),
        refused("a worded status", "HTTP/1.1 abc OK\r\n", .unsupportedVersion),
        refused("a status below 100", "HTTP/1.1 099 OK\r\n", .unsupportedVersion),
        refused("a bare LF", "HTTP/1.1 200 OK\n", .malformedLineEnd),
        refused("101", "HTTP/1.1 101 X\r\n\r\n", .unsupportedVersion),
        refused("a folded header", "\(head)A: b\r\n c\r\n", .foldedField),
        refused("no name", "\(head): b\r\n", .malformedFieldName),
        refused("no colon", "\(head)abc\r\n", .malformedFieldName),
        refused("a space before the colon", "\(head)A : b\r\n", .malformedFieldName),
        refused("NUL", "\(head)A: b\0c\r\n", .malformedFieldValue),
        refused(
            "two lengths", "\(head)Content-Length: 2\r\nContent-Length: 3\r\n",
            .repeatedContentLength),
        refused(
            "a length and chunks",
            "\(head)Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n",
            .lengthAndTransferEncoding),
        refused(
            "chunks in HTTP/1.0", "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
            .transferEncodingBeforeHTTP11),
        refused(
            "a signed length", "\(head)Content-Length: +2\r\n", .malformedContentLength),
        refused(
            "an empty length", "\(head)Content-Length:\r\n",
            .malformedContentLength),
        refused(
            "gzip", "\(head)Transfer-Encoding: gzip\r\n", .unsupportedTransferEncoding),
        refused(
            "chunked twice", "\(head)Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n",
            .unsupportedTransferEncoding),
        refused(
            "a size 0x5", "\(head)Transfer-Encoding: chunked\r\n\r\n0x5\r\n",
            .malformedChunkSize),
        refused(
            "text behind a size", "\(head)Transfer-Encoding: chunked\r\n\r\n2 a=b\r\nok",
            .malformedChunkSize),
        refused(
            "no size", "\(head)Transfer-Encoding: chunked\r\n\r\n\r\n",
            .malformedChunkSize),
        refused(
            "a long chunk", "\(head)Transfer-Encoding: chunked\r\n\r\n1\r\nok\r\n",
            .malformedChunkEnd),
        refused(
            "a size ended by LF", "\(head)Transfer-Encoding: chunked\r\n\r\n1\no",
            .malformedLineEnd),
        refused(
            "a large head", "\(head)A: \(String(repeating: "b", count: 1000))",
            .headTooLarge),
        refused(
            "many interim replies",
            String(repeating: "HTTP/1.1 100 Continue\r\n\r\n", count: 50), .headTooLarge),
        refused(
            "large trailers",
            "\(head)Transfer-Encoding: chunked\r\n\r\n0\r\n"
                + String(repeating: "A: b\r\n", count: 200), .headTooLarge),
        ReplyCase(
            name: "a large length", bytes: "\(head)Content-Length: 21\r\n\r\n",
            violation: .bodyTooLarge),
        ReplyCase(
            name: "large chunks",
            bytes: "\(head)Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n14\r\n",
            violation: .bodyTooLarge),
        ReplyCase(
            name: "large until close",
            bytes: "\(head)\r\n\(String(repeating: "x", count: 21))", violation: .bodyTooLarge),
    ]

    @Test(arguments: read)
    func `replies are read, however they are split`(_ row: ReplyCase) throws {
        let bytes = Array(row.bytes.utf8)
        for split in 0...bytes.count {
            var reader = CallReply(headBytesMax: 500, bodyBytesMax: 20)
            let rest = Array(bytes[split...]) + (row.needsEnd ? [] : Array("HTTP".utf8))
            let surplus =
                try reader.read(Array(bytes[..<split]).span) + reader.read(rest.span)
            if row.needsEnd { _ = reader.ended() }
            #expect(surplus == (row.needsEnd ? 0 : 4))
            check(reader, row)
        }
        var reader = CallReply(headBytesMax: 500, bodyBytesMax: 20)
        for byte in bytes {
            #expect(!reader.isComplete)
            #expect(try reader.read([byte].span) == 0)
        }
        if row.needsEnd { _ = reader.ended() }
        check(reader, row)
    }

    private func check(_ reader: CallReply, _ row: ReplyCase) {
        #expect(reader.isComplete)
        #expect(reader.status == row.status)
        #expect(String(decoding: reader.body, as: UTF8.self) == row.body)
        #expect(reader.keepsOpen == row.keeps)
    }

    @Test(arguments: refusals)
    func `what is no reply is refused, however it is split`(_ row: ReplyCase) throws {
        let bytes = Array(row.bytes.utf8)
        let expected = try #require(row.violation)
        for step in [1, 2, 3, bytes.count] {
            var reader = CallReply(headBytesMax: 500, bodyBytesMax: 20)
            #expect(throws: expected) {
                for start in stride(from: 0, to: bytes.count, by: step) {
                    let piece = Array(bytes[start..<min(start + step, bytes.count)])
                    _ = try reader.read(piece.span)
                }
            }
        }
    }

    @Test(arguments: read)
    func `a stream that ends too early is no reply`(_ row: ReplyCase) throws {
        let bytes = Array(row.bytes.utf8)
        let untilClose = row.needsEnd ? bytes.count - row.body.utf8.count : bytes.count
        for count in 0..<untilClose {
            var reader = CallReply(headBytesMax: 500, bodyBytesMax: 20)
            _ = try reader.read(Array(bytes[..<count]).span)
            let isComplete = reader.ended()
            #expect(!isComplete)
        }
    }
}
