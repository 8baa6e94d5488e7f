/// The response to a probe, read piece by piece.
///
/// Shell scripts answer health checks too, so this is as lenient as RFC 9112, 2.2 and 4 allow: a
/// bare LF ends a line, and any white space parts the words of the status line. `FrameGuard` must
/// not be, but here nothing follows the response on its connection.
struct ProbeReply {
    private enum Stage { case statusLine, fields, body, end, malformed }

    private static let version = Array("HTTP/".utf8)
    private static let lastChunk: UInt64 = 0x0A_30_0D_0A_0D_0A

    private var stage = Stage.statusLine
    private var line: [UInt8] = []
    /// How many more bytes are read. Interim responses count as head.
    private var headRoom: Int
    private var bodyRoom: Int
    private var status = 0
    private var location: [UInt8]?
    private var length: Int?
    private var isChunked = false
    /// The last six bytes. Data that looks like `lastChunk` only closes the connection early.
    private var tail: UInt64 = 0x0A

    init(headBytesMax: Int, bodyBytesMax: Int) {
        (headRoom, bodyRoom) = (headBytesMax, bodyBytesMax)
    }

    /// Whether nothing more is to be read.
    var isComplete: Bool { stage == .end || stage == .malformed }

    /// The result if nothing more comes; nil without a final status line.
    var outcome: ProbeOutcome? {
        switch stage {
        case .statusLine: nil
        case .fields: isInterim ? nil : .broken(reason: "the response stops within its head")
        case .body, .end: .status(status, location: location)
        case .malformed: .broken(reason: "the response is not HTTP/1")
        }
    }

    private var isInterim: Bool { status < 200 && status != 101 }

    mutating func read(_ bytes: Span<UInt8>) {
        for index in bytes.indices {
            switch stage {
            case .statusLine, .fields: readHead(bytes[index])
            case .body: return readBody(bytes.extracting(index...))
            case .end, .malformed: return
            }
        }
    }

    private mutating func readHead(_ byte: UInt8) {
        guard headRoom > 0 else {
            stage = stage == .fields && !isInterim ? .end : .malformed
            return
        }
        headRoom -= 1
        guard byte == 0x0A else {
            // A server of another protocol may never end its line.
            if stage == .statusLine, line.count < Self.version.count,
                byte != Self.version[line.count]
            {
                stage = .malformed
            }
            return line.append(byte)
        }
        if stage == .statusLine { readStatusLine() } else { readField() }
        line.removeAll(keepingCapacity: true)
    }

    private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || (9...13).contains(byte) }

    private mutating func readStatusLine() {
        let words = line.split(maxSplits: 2, whereSeparator: Self.isSpace)
        let shapes = words.prefix(2).map { word in
            String(decoding: word.map { (0x30...0x39).contains($0) ? 0x30 : $0 }, as: UTF8.self)
        }
        guard shapes == ["HTTP/0.0", "000"],
            let code = Int(String(decoding: words[1], as: UTF8.self)), code >= 100
        else {
            stage = .malformed
            return
        }
        (stage, status, location, length, isChunked) = (.fields, code, nil, nil, false)
    }

    private mutating func readField() {
        if line.isEmpty || line == [0x0D] { return endHead() }
        guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { return }
        var value = line[(colon + 1)...].drop(while: Self.isSpace)
        while value.last.map(Self.isSpace) == true { value.removeLast() }
        switch String(decoding: line[..<colon], as: UTF8.self).lowercased() {
        case "location" where location == nil && !value.isEmpty: location = Array(value)
        case "content-length": length = Int(String(decoding: value, as: UTF8.self))
        case "transfer-encoding": isChunked = true
        default: break
        }
    }

    private mutating func endHead() {
        if isInterim {
            stage = .statusLine
            return
        }
        if let length, !isChunked { bodyRoom = min(bodyRoom, length) }
        stage = bodyRoom <= 0 || [101, 204, 304].contains(status) ? .end : .body
    }

    private mutating func readBody(_ bytes: Span<UInt8>) {
        bodyRoom -= bytes.count
        for index in bytes.indices.suffix(6) {
            tail = (tail << 8 | UInt64(bytes[index])) & 0xFFFF_FFFF_FFFF
        }
        if bodyRoom <= 0 || (isChunked && tail == Self.lastChunk) { stage = .end }
    }
}
