/// How a gRPC call ends.
package struct GRPCStatus: Error, Equatable, Sendable {
    package enum Code: Int, Sendable {
        case ok = 0
        case invalidArgument = 3
        case deadlineExceeded = 4
        case notFound = 5
        case permissionDenied = 7
        case resourceExhausted = 8
        case unimplemented = 12
        case unavailable = 14
    }

    package let code: Code
    package let message: String

    package init(_ code: Code, _ message: String = "") {
        (self.code, self.message) = (code, message)
    }

    /// Clients take 8 KB of trailers, and escaping triples a byte.
    private static let messageBytesMax = 1_024

    var trailers: [HTTP2Field] {
        var text = ""
        for byte in message.utf8.prefix(Self.messageBytesMax) {
            if (0x20..<0x7F).contains(byte), byte != UInt8(ascii: "%") {
                text.unicodeScalars.append(Unicode.Scalar(byte))
            } else {
                text += (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
            }
        }
        while text.last == " " { text.removeLast() }
        return [("grpc-status", "\(code.rawValue)")]
            + (text.isEmpty ? [] : [("grpc-message", text)])
    }
}

/// A message to send: some bytes for this one stream, and then those that many streams share.
package struct GRPCMessage {
    static let contentType = "application/grpc"

    private let own: [UInt8]
    private let shared: SharedBody?

    package init(_ own: [UInt8], _ shared: SharedBody? = nil) {
        (self.own, self.shared) = (own, shared)
    }

    /// The bytes on a stream: a flag for compression, the length, the message.
    var framed: UnsentOutput {
        let count = own.count + (shared?.count ?? 0)
        var head: [UInt8] = []
        head.reserveCapacity(5 + own.count)
        head.append(0)
        for shift in stride(from: 24, through: 0, by: -8) {
            head.append(UInt8(truncatingIfNeeded: count >> shift))
        }
        head += own
        let output = UnsentOutput()
        output.append(head.span, shared)
        return output
    }
}

/// Finds the messages in the data of a stream.
struct GRPCDeframer {
    private static let prefixCount = 5

    private var bytes: [UInt8] = []
    /// Where the next message begins.
    private var start = 0

    var isEmpty: Bool { bytes.isEmpty }
    var byteCount: Int { bytes.capacity }

    /// Call `next` afterwards, until it returns nil.
    mutating func append(_ data: Span<UInt8>) { bytes.append(data) }

    /// Nil until a message is whole. A length over the limit is refused before its bytes come.
    mutating func next(bytesMax: Int) throws(GRPCStatus) -> [UInt8]? {
        let content = start + Self.prefixCount
        if content <= bytes.count {
            guard bytes[start] == 0 else {
                throw GRPCStatus(.unimplemented, "a message is compressed")
            }
            let count = bytes[start + 1..<content].reduce(0) { $0 << 8 | Int($1) }
            guard count <= bytesMax else {
                throw GRPCStatus(
                    .resourceExhausted, "a message may have \(bytesMax) bytes, got \(count)")
            }
            if content + count <= bytes.count {
                start = content + count
                return Array(bytes[content..<start])
            }
        }
        if start > 0 { (bytes, start) = (Array(bytes[start...]), 0) }
        return nil
    }
}
