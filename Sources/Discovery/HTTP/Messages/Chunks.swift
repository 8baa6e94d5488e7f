/// Follows a chunked body for `FrameGuard`: sizes, ends of chunks, and trailers.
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
        let size = try Self.size(range, of: bytes)
        if kind == .request, count > Self.countMax { throw .tooManyChunks }
        return size == 0 ? .line(.trailer) : .data(size)
    }

    /// Reads the line before a chunk. Extensions may follow the size, and mean nothing here.
    private static func size(_ line: Range<Int>, of bytes: Span<UInt8>) throws(Violation) -> Int {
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
        return size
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

    /// Where the data of each chunk is, in a body that `FrameGuard` has let pass.
    static func data(in message: Span<UInt8>, from start: Int) -> [Range<Int>] {
        var (ranges, start) = ([Range<Int>](), start)
        while let feed = message.lineFeed(in: start..<message.count) {
            let count: Int
            do { count = try size(start..<feed - 1, of: message) } catch { break }
            if count == 0 { break }
            ranges.append(feed + 1..<feed + 1 + count)
            start = feed + 3 + count
        }
        return ranges
    }

    /// The data of all chunks of such a body.
    static func joined(in message: Span<UInt8>, from start: Int) -> [UInt8] {
        var body: [UInt8] = []
        for range in data(in: message, from: start) { body.append(message.extracting(range)) }
        return body
    }
}
