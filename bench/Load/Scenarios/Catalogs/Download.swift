/// One response of any size, read piece by piece. Its body has a length or comes in chunks, and is
/// copied only if it is to be kept.
struct Download {
    private static let lineBytesMax = 16_384

    private enum Part {
        case head
        case body(left: Int)
        case chunkSize
        case chunk(left: Int)
        case chunkEnd(isLast: Bool)
        case end
    }

    let isKept: Bool
    private(set) var status = 0
    private(set) var isGzip = false
    private(set) var byteCount = 0
    private var body: [UInt8] = []
    private var part = Part.head
    private var length: Int?
    private var line: [UInt8] = []
    /// The last four bytes of the body, the first of them lowest.
    private var tail: UInt32 = 0

    init(isKept: Bool = false) { self.isKept = isKept }

    /// The length of the body once it is decompressed, which gzip states at its end.
    var plainByteCount: Int { isGzip ? Int(tail) : byteCount }

    /// Of a kept response.
    func plainBody() throws -> [UInt8] { try isGzip ? body.gunzipped() : body }

    /// Takes what was read, and returns whether the response is complete.
    mutating func feed(_ bytes: Span<UInt8>) throws -> Bool {
        var position = 0
        while position < bytes.count {
            switch part {
            case .body(let left):
                let rest = take(bytes, at: &position, left)
                part = rest > 0 ? .body(left: rest) : .end
            case .chunk(let left):
                let rest = take(bytes, at: &position, left)
                part = rest > 0 ? .chunk(left: rest) : .chunkEnd(isLast: false)
            case .head, .chunkSize, .chunkEnd:
                guard line.count < Self.lineBytesMax else { throw BenchError("a line has no end") }
                line.append(bytes[position])
                position += 1
                if line.last == UInt8(ascii: "\n") { try endLine() }
            case .end:
                throw BenchError("bytes after the end of a response")
            }
        }
        if case .end = part { return true }
        return false
    }

    /// Takes up to `left` bytes of the body, and returns how many are left then.
    private mutating func take(_ bytes: Span<UInt8>, at position: inout Int, _ left: Int) -> Int {
        let piece = bytes.extracting(position..<min(bytes.count, position + left))
        if isKept { unsafe piece.withUnsafeBufferPointer { unsafe body.append(contentsOf: $0) } }
        for index in max(0, piece.count - 4)..<piece.count {
            tail = tail >> 8 | UInt32(piece[index]) << 24
        }
        byteCount += piece.count
        position += piece.count
        return left - piece.count
    }

    private mutating func endLine() throws {
        let text = String(decoding: line.dropLast(2), as: UTF8.self).lowercased()
        line.removeAll(keepingCapacity: true)
        switch part {
        case .chunkSize:
            guard let size = Int(text, radix: 16), size >= 0 else {
                throw BenchError("a chunk has no size")
            }
            part = size > 0 ? .chunk(left: size) : .chunkEnd(isLast: true)
        case .chunkEnd(let isLast):
            part = isLast ? .end : .chunkSize
        case _ where text.isEmpty:
            if isKept { body.reserveCapacity(length ?? 0) }
            part = length.map { $0 > 0 ? .body(left: $0) : .end } ?? .chunkSize
        default:
            let words = text.split(separator: " ")
            guard words.count > 1 else { return }
            if status == 0 { status = Int(words[1]) ?? -1 }
            if words[0] == "content-length:" { length = Int(words[1]) }
            if words[0] == "content-encoding:" { isGzip = words[1] == "gzip" }
        }
    }
}
