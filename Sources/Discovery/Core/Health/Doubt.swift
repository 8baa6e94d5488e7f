/// A node to which most machines of a zone are silent doubts the network, not the instances. Doubt
/// keeps in what was in, and lets nothing in.
///
/// Machines that lose the network together fall silent one by one, as their checks come due. So
/// before silence takes an instance out, the node probes a few other machines, and hesitates while
/// most of those that it has news of look as bad.
struct Doubt {
    /// The machines of one zone.
    struct Tally {
        var machines = 0
        var silent = 0
        /// Machines that are silent, or have yet to answer where they should have.
        var troubled = 0
        /// Machines that have answered lately.
        var alive = 0
        /// Callers with most of their machines silent, less the others.
        var callerBalance = 0
        /// The callers whose machines are a pattern by themselves.
        var silentCallers: Set<UInt64> = []

        /// Fewer machines are no pattern.
        private static let patternMin = 3

        var isPattern: Bool { silent >= Self.patternMin && silent * 2 > machines }
        /// A TTL's address is only its client's word, so one caller with many addresses must not
        /// speak for the others. But it may be a proxy, and speaks for its own.
        var scope: Scope { callerBalance > 0 ? .zone : .callers(silentCallers) }
        var mayBecomePattern: Bool { troubled >= Self.patternMin && troubled > alive }
    }

    /// Which instances of a zone a doubt keeps in.
    enum Scope: Equatable {
        case zone
        case callers(Set<UInt64>)

        func covers(_ entry: CheckedInstance) -> Bool {
            guard case .callers(let callers) = self else { return true }
            return callers.contains(entry.caller)
        }
    }

    /// The zones in doubt. Sorted where its order would matter.
    var zones: [UInt64: Scope] = [:]
    /// Entries whose silence is confirmed. They are decided together, after a count.
    var candidates: Set<Int> = []
    /// When the machines were last counted, and when some were last probed for that.
    var counted = Instant.min
    var sampled = Instant.min

    /// A count walks all checks.
    private static let pause = 250 * Duration.millisecond

    var isOn: Bool { !zones.isEmpty }

    var nextDue: Instant? {
        if !candidates.isEmpty { return counted + Self.pause }
        return isOn ? counted + Duration.second : nil
    }

    func isOn(in zone: UInt64) -> Bool { zones[zone] != nil }

    func covers(_ entry: CheckedInstance) -> Bool { zones[entry.zone]?.covers(entry) == true }

    /// An instance that has been out for longer, here or at a witness, is known to be dead, and no
    /// sign of anything.
    static let settlingTime = Duration.minute

    static func isSettled(outSince: Instant?, at now: Instant) -> Bool {
        now - (outSince ?? now) >= settlingTime
    }
}
