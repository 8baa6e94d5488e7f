/// Finds the end of each message on a connection, and refuses those that two programs could read in
/// different ways.
///
/// evhttp 2.1.12 accepts many such requests. It takes the first of two different Content-Lengths,
/// folds lines, ends lines at a bare LF, cuts values at NUL, and reads `0x5` as a chunk size. A
/// proxy in front of a node may find another end, and let a request through that it has not seen
/// (request smuggling). Replies to calls have to keep the same rules.
///
/// Chunk extensions and trailers are ignored.
struct FrameGuard: Sendable {
    enum Kind: Sendable { case request, reply }

    enum Line: Sendable { case start, field, chunkSize, chunkEnd, trailer }

    /// The part that is read next.
    enum Part: Equatable, Sendable {
        case line(Line)
        /// This many bytes of the body, or of a chunk.
        case data(Int)
        /// The body of a reply that ends with its connection.
        case untilClose
        case end
    }

    private let kind: Kind
    private let headBytesMax: Int
    private let bodyBytesMax: Int
    private(set) var part = Part.line(.start)
    var head = MessageHead()
    /// Bytes of the lines that belong together: the head, the line before a chunk, or the trailers.
    private var lineByteCount = 0
    /// Bytes of the body, except of one with a Content-Length.
    private var bodyCount = 0
    private(set) var chunks = Chunks()

    init(_ kind: Kind, headBytesMax: Int, bodyBytesMax: Int) {
        self.kind = kind
        self.headBytesMax = headBytesMax
        self.bodyBytesMax = bodyBytesMax
    }

    /// Whether the head is complete, and the body is not.
    var isInBody: Bool {
        switch part {
        case .line(.start), .line(.field), .end: false
        default: true
        }
    }

    /// Reads from `offset` on, up to the end of the message or of what has come of it.
    mutating func scan(_ bytes: Span<UInt8>, _ offset: inout Int) throws(Violation) {
        while try advance(bytes, &offset) {}
    }

    /// Reads one line, or as much of the body as there is, and moves `offset` behind it. Returns
    /// false at the end of the message, or if more bytes have to come first.
    mutating func advance(_ bytes: Span<UInt8>, _ offset: inout Int) throws(Violation) -> Bool {
        switch part {
        case .line(let line):
            guard let range = try nextLine(bytes, from: offset) else { return false }
            offset = range.upperBound + 2
            try read(line, range, of: bytes)
            return true
        case .data(let rest):
            let count = min(rest, bytes.count - offset)
            offset += count
            if count < rest {
                part = .data(rest - count)
            } else {
                part = head.isChunked ? .line(.chunkEnd) : .end
            }
            return count > 0
        case .untilClose:
            let count = bytes.count - offset
            offset = bytes.count
            try countBody(count)
            return count > 0
        case .end: return false
        }
    }

    /// Ends the message together with its connection. Returns false if that comes too early.
    mutating func endWithConnection() -> Bool {
        if part == .untilClose { part = .end }
        return part == .end
    }

    /// Returns where the next line is, without its CR LF; nil if its end has not come yet.
    private mutating func nextLine(
        _ bytes: Span<UInt8>, from start: Int
    ) throws(Violation) -> Range<Int>? {
        // A client that speaks TLS or another protocol is refused at its first byte.
        if kind == .request, part == .line(.start), start < bytes.count,
            !FieldLine.isToken(bytes[start])
        {
            throw .malformedMethod
        }
        let end = min(bytes.count, start + headBytesMax - lineByteCount)
        guard let feed = bytes.lineFeed(in: start..<end) else {
            if end < bytes.count { throw .headTooLarge }
            return nil
        }
        guard feed > start, bytes[feed - 1] == 0x0D else { throw .malformedLineEnd }
        lineByteCount += feed + 1 - start
        return start..<feed - 1
    }

    private mutating func read(
        _ line: Line, _ range: Range<Int>, of bytes: Span<UInt8>
    ) throws(Violation) {
        switch line {
        case .start:
            switch kind {
            case .request: try head.readRequestLine(range, of: bytes)
            case .reply: try head.readStatusLine(range, of: bytes)
            }
            part = .line(.field)
        case .field where range.isEmpty:
            head.count = range.upperBound + 2
            try endHead()
        case .field: try head.readField(FieldLine(range, of: bytes), of: bytes)
        case .chunkSize, .chunkEnd, .trailer:
            part = try chunks.read(line, range, of: bytes, in: kind)
            // Extensions count too, or a request could have megabytes of them.
            if case .data(let size) = part {
                try countBody(size + max(0, range.count - Chunks.digitsMax))
            }
            if line != .trailer { lineByteCount = 0 }
        }
    }

    /// Decides from the whole head how the body is framed (RFC 9112, 6.3).
    private mutating func endHead() throws(Violation) {
        switch kind {
        case .request: try head.checkRequest()
        // An interim reply. The final one follows.
        case .reply where head.status < 200:
            (head, part) = (MessageHead(), .line(.start))
            return
        case .reply where head.status == 204 || head.status == 304:
            part = .end
            return
        case .reply where !head.isChunked && head.length == nil:
            (head.closes, part) = (true, .untilClose)
            return
        case .reply: break
        }
        if head.isChunked {
            try head.checkChunked()
            part = .line(.chunkSize)
            lineByteCount = 0
            return
        }
        let length = head.length ?? 0
        if length > bodyBytesMax { throw .bodyTooLarge }
        part = length == 0 ? .end : .data(length)
    }

    private mutating func countBody(_ count: Int) throws(Violation) {
        if count > bodyBytesMax - bodyCount { throw .bodyTooLarge }
        bodyCount += count
    }
}
