import DiscoveryCore

/// The links between zones, in a world where they are long, thin and lossy.
///
/// A message crosses in segments, and queues one segment at a time. So the messages on a link share
/// its bandwidth evenly, as connections of TCP do. A lost segment holds up its own message only.
struct SlowLinks {
    struct Quality: Sendable {
        var roundTrip: TimeSpan
        /// The chance that a segment is lost, permille.
        var loss = 0
        var bytesPerSecond: Int
    }

    /// The rest of a request or a response.
    struct Transfer {
        let from: Int
        let to: Int
        /// The call that the message belongs to. The transfer ends when the caller gives up.
        let caller: (host: Int, incarnation: Int, call: UInt64)
        var byteCount: Int
        /// What happens when the last byte has arrived.
        let arrival: Event
    }

    private static let segmentBytes = 1_448
    /// The headers of a segment, and its acknowledgement.
    private static let segmentOverhead = 100

    let quality: Quality
    private(set) var bytesSent = 0
    /// By the zones at the two ends: when the last queued segment has left.
    private var freeAt: [[TimeSpan]]
    private var random: SplitMix64

    init(_ quality: Quality, _ options: Options) {
        self.quality = quality
        freeAt = options.nodes.map { _ in options.nodes.map { _ in .zero } }
        random = SplitMix64(seed: options.seed, stream: 15)
    }

    /// Queues the next segment, and returns when the one after it may follow.
    mutating func sendSegment(of transfer: inout Transfer, from: Int, to: Int, at now: TimeSpan)
        -> TimeSpan
    {
        let count = min(transfer.byteCount, Self.segmentBytes)
        let length = (count + Self.segmentOverhead) * TimeSpan.second / quality.bytesPerSecond
        bytesSent += count + Self.segmentOverhead
        transfer.byteCount -= count
        freeAt[from][to] = max(freeAt[from][to], now) + length
        var (sent, pause) = (freeAt[from][to], quality.roundTrip + 200 * TimeSpan.millisecond)
        while random.chance(quality.loss) { (sent, pause) = (sent + pause, 2 * pause) }
        return sent
    }
}
