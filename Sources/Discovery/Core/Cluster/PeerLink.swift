/// What the calls to one peer have shown of the way there: its round trip, how much it carries, and
/// whether it is steady.
///
/// After a failure the link is probed with one small message. Work then flows within a window,
/// which begins small, grows while responses come quickly, and shrinks when they are late.
struct PeerLink {
    /// A call that is under way.
    struct Flight: Equatable {
        let call: UInt64
        let sent: Instant
    }

    private enum Steadiness: Equatable {
        case steady
        /// No work has been delivered since the last failure. Pings prove nothing.
        case unproven(since: Instant)
        case onProbation(until: Instant)
    }

    /// So many full batches may be under way to another zone. Each has a connection of its own, so
    /// a lost packet slows down only one.
    static let flightsMax = 8
    /// The window after a failure. A smaller message counts as a sample of the round trip.
    static let windowMin = 1_024
    /// A link that has failed is steady again so long after it has delivered work. Relays and
    /// checking nodes are chosen among the steady peers first, so a flapping link does not move
    /// these duties back and forth.
    private static let probation = 20 * TimeSpan.second
    /// A flapping link counts as working once it has been up for so long.
    private static let settlingTime = 4 * TimeSpan.second
    /// A link that has delivered nothing for so long after a failure is cut, and not slow.
    private static let stallTime = 15 * TimeSpan.second
    /// Writes for another zone gather for two round trips, to share the headers of a message. This
    /// bounds the delay on a slow link.
    private static let gatheringMax = 400 * TimeSpan.millisecond

    /// The round trip of small calls, up to a second. It falls at once and rises slowly, so that
    /// the pauses of a peer do not pass for distance.
    private(set) var roundTrip: TimeSpan?
    /// The bytes that may be under way, before compression.
    private(set) var window: Int
    /// Only full batches take the window beyond this: small ones say nothing of the bandwidth.
    private let firstWindow: Int
    /// Until then a few writes wait for others, because the headers of a message outweigh a write.
    private(set) var nextWrite = Instant.min
    /// Failed calls in a row.
    private(set) var failures = 0
    private(set) var lastAnswered: Instant?
    /// The first response after the last failure.
    private(set) var upSince = Instant.longAgo
    /// Whether the link has failed again before it was steady, and has not settled since.
    private(set) var isFlapping = false
    /// A link that has never failed is trusted. Otherwise each node of a new cluster would check
    /// every instance.
    private var steadiness = Steadiness.steady

    init(_ settings: ClusterSettings = ClusterSettings()) {
        (window, firstWindow) = (settings.batchBytesMax, settings.batchBytesMax)
    }

    var isSteady: Bool { steadiness == .steady }
    var isUnproven: Bool { if case .unproven = steadiness { true } else { false } }

    func wasSettled(at time: Instant) -> Bool { !isFlapping && upSince + Self.settlingTime <= time }

    /// Whether what waits for this link can be expected to arrive.
    func makesProgress(at now: Instant) -> Bool {
        guard case .unproven(let since) = steadiness else { return lastAnswered != nil }
        return now < since + Self.stallTime
    }

    /// How long a call may go without progress: time for TCP to repeat a packet three times. A
    /// probe waits less, because the next probe may find the end of a partition.
    func patience(_ settings: ClusterSettings) -> TimeSpan {
        settings.callTimeout + (failures > 0 ? 2 : 8) * (roundTrip ?? .zero)
    }

    /// How long after the next failure the peer is probed.
    func retryDelay(_ settings: ClusterSettings) -> TimeSpan {
        min(settings.retryDelay * (1 << min(failures, 10)), settings.retryDelayMax)
    }

    func batchBytes(_ settings: ClusterSettings) -> Int { min(window, settings.batchBytesMax) }

    /// How many batches of `batchBytes` fit into the window.
    func flightCount(_ settings: ClusterSettings) -> Int {
        min(window / batchBytes(settings), Self.flightsMax)
    }

    /// Called when all waiting writes have been sent to another zone.
    mutating func gatherWrites(at now: Instant) {
        nextWrite = now + min(2 * (roundTrip ?? .zero), Self.gatheringMax)
    }

    // MARK: Results of calls

    mutating func noteResponse(at now: Instant) {
        if exchange(&failures, with: 0) > 0 { upSince = now }
        // After a partition the link gets time for its first delivery.
        if isUnproven, now >= (lastAnswered ?? now) + Self.stallTime {
            steadiness = .unproven(since: now)
        }
        lastAnswered = now
        guard case .onProbation(let end) = steadiness else { return }
        if now >= upSince + Self.settlingTime { isFlapping = false }
        if now >= end { steadiness = .steady }
    }

    /// `refusedAt`: the time of the response, if the peer has given one.
    mutating func noteFailure(nextTry: Instant, refusedAt: Instant? = nil) {
        if lastAnswered != nil {
            if failures == 0 { isFlapping = !isSteady }
            if !isUnproven { steadiness = .unproven(since: nextTry) }
            narrow()
        }
        failures += 1
        lastAnswered = refusedAt ?? lastAnswered
    }

    mutating func narrow() { window = Self.windowMin }

    mutating func noteRoundTrip(of flight: Flight, at now: Instant) {
        let sample = min(now - flight.sent, TimeSpan.second)
        roundTrip = roundTrip.map { min(sample, $0 + (sample - $0) / 8) } ?? sample
    }

    /// Called when the link has carried more than a ping.
    mutating func noteWork(at now: Instant) {
        if isUnproven { steadiness = .onProbation(until: now + Self.probation) }
    }

    /// Called when records, heartbeats or indirect checks of `size` bytes have crossed the link.
    mutating func noteDelivery(of size: Int, by flight: Flight, windowMax: Int, at now: Instant) {
        noteWork(at: now)
        if size < Self.windowMin { noteRoundTrip(of: flight, at: now) }
        // Urgent records share the bandwidth with all that is under way, so that stays short.
        if now - flight.sent > TimeSpan.second + 3 * (roundTrip ?? .zero) {
            window -= min(size, window) / 2
        } else if window < firstWindow || size >= firstWindow / 2 {
            window += 2 * size
        }
        window = max(Self.windowMin, min(window, windowMax))
    }
}
