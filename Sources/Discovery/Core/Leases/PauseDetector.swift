/// Notices that the whole process was paused, by SIGSTOP, a debugger or a machine that slept.
///
/// Such a node has heard no client, so it cannot tell which are dead. After a long pause it evicts
/// nothing for one lease. What it reads in the first second may have waited as long as the pause
/// lasted, and counts as that old. The server drops the requests whose clients have hung up.
struct PauseDetector {
    private struct Pause {
        let end: Instant
        let length: TimeSpan
        /// Responses to later calls have not waited.
        let lastCall: UInt64
    }

    /// By then all that waited in the sockets is read.
    private static let aftermath = TimeSpan.second

    /// How late a step has to be. A busy machine is late too, but by less. With short leases,
    /// shorter pauses matter.
    private let lengthMin: TimeSpan
    private var last: Pause?
    private(set) var lastStep: Instant

    init(lease: TimeSpan, now: Instant) {
        lengthMin = min(2 * TimeSpan.second, max(lease / 6, TimeSpan.second / 2))
        lastStep = now
    }

    /// Whether a step that was due at `time` is so late that the node may have been paused.
    @inline(__always)
    func isLate(for time: Instant, at now: Instant) -> Bool { time < now - lengthMin }

    /// Returns the length of the pause that has ended now.
    mutating func notePause(lastCall: UInt64, at now: Instant) -> TimeSpan {
        // Input from an earlier pause may still be waiting.
        let earlier = isJustOver(at: lastStep) ? last?.length ?? .zero : .zero
        let length = (now - lastStep).addingSaturated(earlier)
        last = Pause(end: now, length: length, lastCall: lastCall)
        return length
    }

    mutating func noteStep(at now: Instant) { lastStep = now }

    @inline(__always)
    func isJustOver(at now: Instant) -> Bool { last.map { now < $0.end + Self.aftermath } ?? false }

    /// How long the input may have waited for the end of a pause.
    func age(of input: Input, at now: Instant) -> TimeSpan {
        guard let last, isJustOver(at: now) else { return .zero }
        if case .peerReplied(let call, _) = input, call > last.lastCall { return .zero }
        return last.length
    }
}
