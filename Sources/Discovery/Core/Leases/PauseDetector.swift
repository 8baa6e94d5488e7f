/// Notices that the whole process was paused, by SIGSTOP, a debugger or a machine that slept.
///
/// Such a node has received no heartbeats, so it cannot tell which clients are dead. After a long
/// pause it evicts nothing for one lease. What it reads in the first second may have waited as long
/// as the pause lasted, and counts as that old. The server drops the requests whose clients have
/// hung up.
struct PauseDetector {
    private struct Pause {
        let end: Instant
        /// The end of the first of the pauses that have followed each other closely.
        let firstEnd: Instant
        let length: TimeSpan
        /// Responses to later calls have not waited.
        let lastCall: UInt64
    }

    /// By then all that waited in the sockets is read.
    private static let aftermath = TimeSpan.second
    /// A node that has run for so long stutters no more.
    private static let calmTime = 10 * TimeSpan.second
    /// What a client or a probe has shown is still true after a pause of this length.
    static let harmlessLength = 15 * TimeSpan.second

    /// How late a step has to be. A busy machine is late too, but by less. With short leases,
    /// shorter pauses matter.
    private let lengthMin: TimeSpan
    private var last: Pause?
    /// The last pauses, each with the time for which the node has run since.
    private var recent: [(length: TimeSpan, run: TimeSpan)] = []
    private(set) var lastStep: Instant

    init(lease: TimeSpan, now: Instant) {
        lengthMin = min(2 * TimeSpan.second, max(lease / 6, TimeSpan.second / 2))
        lastStep = now
    }

    /// Whether a step that was due at `time` is so late that the node may have been paused.
    @inline(__always)
    func isLate(for time: Instant, at now: Instant) -> Bool { time < now - lengthMin }

    /// Whether pauses follow each other closely, as in a machine that swaps.
    var isStuttering: Bool { stutterTime > .zero }

    /// For how long the node has been stuttering.
    var stutterTime: TimeSpan {
        guard let last, lastStep < last.end + Self.calmTime else { return .zero }
        return last.end - last.firstEnd
    }

    /// Returns how long input may have waited for the pause that has ended now.
    mutating func notePause(lastCall: UInt64, at now: Instant) -> TimeSpan {
        let run = lastStep - (last?.end ?? .longAgo)
        // Input from an earlier pause may wait until the node has run for a second in all.
        recent = recent.map { ($0.length, $0.run + max(run, Self.aftermath / 16)) }
            .filter { $0.run < Self.aftermath }
        recent.append((now - lastStep, .zero))
        let length = recent.reduce(TimeSpan.zero) { $0.addingSaturated($1.length) }
        let firstEnd = run < Self.calmTime ? last?.firstEnd ?? now : now
        last = Pause(end: now, firstEnd: firstEnd, length: length, lastCall: lastCall)
        return length
    }

    mutating func noteStep(at now: Instant) { lastStep = now }

    @inline(__always)
    func isJustOver(at now: Instant) -> Bool { last.map { now < $0.end + Self.aftermath } ?? false }

    /// Whether the node may still lack what its peers have taken during the pause.
    func mayBeBehind(at now: Instant, atMost limit: TimeSpan) -> Bool {
        last.map { now < $0.end + max(Self.aftermath, min($0.length, limit)) } == true
    }

    /// How long the input may have waited for the end of a pause.
    func age(of input: Input, at now: Instant) -> TimeSpan {
        guard let last, isJustOver(at: now) else { return .zero }
        let isShort = recent.allSatisfy { $0.length < Self.harmlessLength }
        switch input {
        case .peerReplied(let call, _) where call > last.lastCall: return .zero
        // A stuttering node reads everything just after a pause. Its clients stay with it, so their
        // heartbeats must count in full.
        case .requested(_, .renew(let renewal)), .heard(let renewal):
            return renewal.sender.isClient && isShort && isStuttering ? .zero : last.length
        case .probed where isShort: return .zero
        default: return last.length
        }
    }
}
