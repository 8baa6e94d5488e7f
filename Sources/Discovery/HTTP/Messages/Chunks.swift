/// Follows a chunked body for `FrameGuard`: sizes, ends of chunks, and trailers. evhttp joins the
/// chunks of a request, and `CallReply` those of a reply.
struct Chunks: Sendable {
    /// The most chunks in a request, with the empty one at the end. evhttp needs some milliseconds
    /// for that many, while all other clients of the loop wait.
    static let countMax = 4096

    /// How many chunks and trailers have begun.
    private(set) var count = 0

    /// Reads a line of the body, and returns the part that follows.
    mutating func read(
        _ line: FrameGuard.Line, _ range: Range<Int>, of bytes: Span<UInt8>,
        in kind: FrameGuard.Kind
    ) throws(Violation) -> FrameGuard.Part {
        if line == .chunkEnd {
            guard range.isEmpty else { throw .malformedChunkEnd }
            return .line(.chunkSize)
        }
        if line == .trailer, range.isEmpty { return .end }
        count += 1
        if line == .trailer {
            // Trailers are checked for their form, and otherwise ignored.
            _ = try FieldLine(range, of: bytes)
            return .line(.trailer)
        }
        let size = try Self.size(range, of: bytes)
        if kind == .request, count > Self.countMax { throw .tooManyChunks }
        return size == 0 ? .line(.trailer) : .data(size)
    }

    /// Reads the line before a chunk. Refuses extensions: evhttp 2.1.12 does not accept `5;name`
    /// either (http.c, evhttp_handle_chunked_read), and no client of ours sends them.
    private static func size(_ digits: Range<Int>, of bytes: Span<UInt8>) throws(Violation) -> Int {
        guard (1...8).contains(digits.count) else { throw .malformedChunkSize }
        var size = 0
        for offset in digits {
            switch bytes[offset] {
            case 0x30...0x39: size = size << 4 | Int(bytes[offset] - 0x30)
            case 0x41...0x46, 0x61...0x66: size = size << 4 | Int((bytes[offset] | 0x20) - 0x57)
            default: throw .malformedChunkSize
            }
        }
        return size
    }
}
