/// A request that is not with the delegate: its end has not come, or it is queued or postponed.
final class PartialRequest {
    private(set) var bytes: [UInt8] = []
    var frames: FrameGuard
    /// How many bytes the frame guard has passed.
    private var scannedCount: Int

    init(_ bytes: Span<UInt8>, _ frames: FrameGuard, scannedCount: Int) {
        self.bytes.append(bytes)
        self.frames = frames
        self.scannedCount = scannedCount
    }

    var weight: Int { frames.head.weight(ofRequest: bytes.count) }
    var isWhole: Bool { frames.part == .end }

    func add(_ more: Span<UInt8>) throws(Violation) {
        bytes.append(more)
        let bytes = bytes
        try frames.scan(bytes.span, &scannedCount)
    }

    /// Returns the bytes that have come after the end of the request, and forgets them.
    func takeSurplus() -> ArraySlice<UInt8> {
        defer { bytes.removeLast(bytes.count - scannedCount) }
        return bytes[scannedCount...]
    }
}
