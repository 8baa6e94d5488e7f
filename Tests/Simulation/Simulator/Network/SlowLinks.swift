import DiscoveryCore

/// The links between zones, in a world where they are long, thin and lossy.
///
/// A message crosses in segments, and queues one segment at a time. So the messages on a link share
/// its bandwidth evenly, as connections of TCP do. A lost segment holds up its own message only.
///
/// On a thin link, segments and headers shrink with the bandwidth and bodies do not. So each record
/// weighs as much as a hundred records of a real cluster.
struct SlowLinks {
    struct Quality: Sendable {
        var roundTrip: TimeSpan
        /// The chance that a segment is lost, permille.
        var loss = 0
        var bytesPerSecond: Int
        var bytesPerSecondWhileThin = 300
    }

    /// The rest of a request or a response.
    struct Transfer {
        let from: Int
        let to: Int
        /// The call that the message belongs to. The transfer ends when the caller gives up.
        let caller: (host: Int, incarnation: Int, call: UInt64)
        let began: TimeSpan
        var byteCount: Int
        /// What happens when the last byte has arrived.
        let arrival: Event
    }

    private static let thinScale = 100
    private static let headerBytes = 300
    private static let segmentBytes = 1_448
    /// The headers of a segment, and its acknowledgement.
    private static let segmentOverhead = 100

    let quality: Quality
    /// Since when the links are thin; nil while they are not.
    var thinSince: TimeSpan?
    /// The longest time that a message has taken to cross a thin link.
    private(set) var longestTransit = TimeSpan.zero
    private var thinUntil = TimeSpan.zero
    /// The periods in which a segment waited on some link, and the length of all earlier periods.
    private var backlogs: [(start: TimeSpan, end: TimeSpan, before: TimeSpan)] = []
    /// By the zones at the two ends: when the last queued segment has left.
    private var freeAt: [[TimeSpan]]
    private var random: SplitMix64

    init(_ quality: Quality, _ options: Options) {
        self.quality = quality
        freeAt = options.nodes.map { _ in options.nodes.map { _ in .zero } }
        random = SplitMix64(seed: options.seed, stream: 15)
    }

    var isThin: Bool { thinSince != nil }
    private var scale: Int { isThin ? Self.thinScale : 1 }

    var headerBytes: Int { Self.headerBytes / scale }

    /// Queues the next segment, and returns when the one after it may follow.
    mutating func sendSegment(of transfer: inout Transfer, from: Int, to: Int, at now: TimeSpan)
        -> TimeSpan
    {
        let count = min(transfer.byteCount, Self.segmentBytes / scale)
        let rate = isThin ? quality.bytesPerSecondWhileThin : quality.bytesPerSecond
        let length = (count + Self.segmentOverhead / scale) * TimeSpan.second / rate
        transfer.byteCount -= count
        freeAt[from][to] = max(freeAt[from][to], now) + length
        var (sent, pause) = (freeAt[from][to], quality.roundTrip + 200 * TimeSpan.millisecond)
        while random.chance(quality.loss) { (sent, pause) = (sent + pause, 2 * pause) }
        if isThin || transfer.began < thinUntil {
            longestTransit = max(longestTransit, sent - transfer.began)
        }
        if isThin { thinUntil = sent }
        if let last = backlogs.last, last.end >= now {
            backlogs[backlogs.count - 1].end = max(last.end, sent)
        } else {
            backlogs.append((now, sent, backlogTime(until: now)))
        }
        return sent
    }

    /// For how long, in all, segments have waited on some link.
    func backlogTime(until time: TimeSpan) -> TimeSpan {
        var (low, high) = (0, backlogs.count)
        while low < high {
            let middle = (low + high) / 2
            if backlogs[middle].start <= time { low = middle + 1 } else { high = middle }
        }
        guard low > 0, case let period = backlogs[low - 1] else { return .zero }
        return period.before + min(time, period.end) - period.start
    }
}
