/// Follows a chunked body for `FrameGuard`: sizes, ends of chunks, and trailers. evhttp joins the
/// chunks of a request, and `CallReply` those of a reply.
struct Chunks: Sendable {
    /// The most chunks in a request, with the empty one at the end. evhttp needs some milliseconds
    /// for that many, while all other clients of the loop wait.
    static let countMax = 4096
    static let digitsMax = 8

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
        let (size, _) = try Self.size(range, of: bytes)
        if kind == .request, count > Self.countMax { throw .tooManyChunks }
        return size == 0 ? .line(.trailer) : .data(size)
    }

    /// Reads the line before a chunk. Returns also where its digits end: extensions may follow,
    /// which mean nothing here.
    static func size(_ line: Range<Int>, of bytes: Span<UInt8>) throws(Violation)
        -> (size: Int, end: Int)
    {
        var (size, end) = (0, line.lowerBound)
        digits: while end < min(line.upperBound, line.lowerBound + digitsMax) {
            switch bytes[end] {
            case 0x30...0x39: size = size << 4 | Int(bytes[end] - 0x30)
            case 0x41...0x46, 0x61...0x66: size = size << 4 | Int((bytes[end] | 0x20) - 0x57)
            default: break digits
            }
            end += 1
        }
        let rest = end..<line.upperBound
        let first = rest.first { bytes[$0] != 0x20 && bytes[$0] != 0x09 }
        guard end > line.lowerBound, rest.isEmpty || first.map({ bytes[$0] }) == UInt8(ascii: ";"),
            areExtensionsClosed(rest, of: bytes)
        else { throw .malformedChunkSize }
        return (size, end)
    }

    /// A proxy might read on behind a control byte or an open quote.
    private static func areExtensionsClosed(_ range: Range<Int>, of bytes: Span<UInt8>) -> Bool {
        var (isQuoted, isEscaped) = (false, false)
        for byte in range.map({ bytes[$0] }) {
            guard byte == 0x09 || (byte >= 0x20 && byte != 0x7F) else { return false }
            if byte == UInt8(ascii: "\""), !isEscaped { isQuoted.toggle() }
            isEscaped = isQuoted && !isEscaped && byte == UInt8(ascii: "\\")
        }
        return !isQuoted
    }

    /// The pieces of a body that `FrameGuard` has let pass, without its extensions and trailers.
    static func plainPieces(of message: Span<UInt8>, from start: Int) -> [Range<Int>] {
        var (pieces, start) = ([Range<Int>](), start)
        while let feed = message.lineFeed(in: start..<message.count) {
            let chunk: (size: Int, end: Int)
            do { chunk = try size(start..<feed - 1, of: message) } catch { break }
            pieces += [start..<chunk.end, feed - 1..<feed + 1 + chunk.size]
            // The line end behind the data, or the one that ends the message.
            pieces.append(feed - 1..<feed + 1)
            if chunk.size == 0 { break }
            start = feed + 3 + chunk.size
        }
        return pieces
    }
}
