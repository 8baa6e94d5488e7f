/// The reply to a call, read piece by piece. Any status is a reply: the caller has to know what 404
/// or 503 means.
package struct CallReply: Sendable {
    private var frames: FrameGuard
    /// The beginning of a line whose end has not come yet.
    private var partial: [UInt8] = []
    /// From the status line to the empty line, without interim replies.
    private(set) var head: [UInt8] = []
    /// Chunks are joined.
    package private(set) var body: [UInt8] = []
    /// What the request has taken, if the call `countsPackets`.
    package internal(set) var packets = PacketCounts()

    init(headBytesMax: Int, bodyBytesMax: Int) {
        frames = FrameGuard(.reply, headBytesMax: headBytesMax, bodyBytesMax: bodyBytesMax)
    }

    package var status: Int { frames.head.status }
    var isComplete: Bool { frames.part == .end }

    /// Whether the connection can be used again after the reply.
    var keepsOpen: Bool { isComplete && frames.head.keepsOpen }

    /// The value of the first header of that name, in any case.
    package func header(_ name: StaticString) -> String? {
        FieldLine.value(of: name, in: head.span).map { String(decoding: head[$0], as: UTF8.self) }
    }

    package var allHeaders: Headers { Headers(FieldLine.all(in: head.span)) }

    mutating func takeBody() -> [UInt8] { exchange(&body, with: []) }

    /// Reads the next bytes. Returns how many of them have come after the end of the reply.
    mutating func read(_ bytes: Span<UInt8>) throws(Violation) -> Int {
        if partial.isEmpty { return try take(bytes) }
        var line = partial
        partial = []
        line.append(bytes)
        return try take(line.span)
    }

    private mutating func take(_ bytes: Span<UInt8>) throws(Violation) -> Int {
        var offset = 0
        while true {
            let (part, start) = (frames.part, offset)
            guard try frames.advance(bytes, &offset) else { break }
            switch part {
            case .line(.start), .line(.field): head.append(bytes.extracting(start..<offset))
            case .data, .untilClose: body.append(bytes.extracting(start..<offset))
            case .line, .end: break
            }
            // An interim reply has ended.
            if frames.part == .line(.start) { head = [] }
        }
        if isComplete { return bytes.count - offset }
        partial.append(bytes.extracting(offset...))
        return 0
    }

    /// The connection has ended in an orderly way. Returns whether the reply is complete.
    mutating func ended() -> Bool { frames.endWithConnection() }
}
