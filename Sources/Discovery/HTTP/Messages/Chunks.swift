/// The rules for a chunked body. `FrameGuard` applies them; evhttp joins the chunks of a request.
enum Chunks {
    /// The most chunks in a request. evhttp needs some milliseconds for that many, while all other
    /// clients of the loop wait.
    static let countMax = 4096

    /// Reads the line before a chunk. Refuses extensions: evhttp 2.1.12 does not accept `5;name`
    /// either (http.c, evhttp_handle_chunked_read), and no client of ours sends them.
    static func size(_ digits: Range<Int>, of bytes: Span<UInt8>) throws(Violation) -> Int {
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
