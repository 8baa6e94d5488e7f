/// Stops evictions if so many instances miss renewals that the network is the likelier cause.
enum SelfPreservation {
    /// So many machines can be lost without a fault of the network.
    static let lostMachinesMax = 2

    struct Numbers: Equatable {
        /// Instances that should be renewing.
        var expected = 0
        /// Instances among them that missed renewals.
        var overdue = 0

        /// Whether the loss of the overdue instances' machines explains that they are overdue.
        fileprivate func areExplained(by machines: [UInt64: Int]) -> Bool {
            machines.count <= lostMachinesMax && 2 * overdue < expected
        }
    }

    /// How many instances of a scope are overdue. Counted from live leases, so an eviction lowers
    /// `expected` at once.
    struct Counts {
        var all = Numbers()
        /// Those of `all` that have registered but never renewed.
        var neverRenewed = Numbers()

        mutating func change(hasRenewed: Bool, _ change: (inout Numbers) -> Void) {
            change(&all)
            if !hasRenewed { change(&neverRenewed) }
        }

        fileprivate var areMostNew: Bool { neverRenewed.expected * 2 > all.expected }

        /// The instances whose missing renewals say something about the network. A deployment that
        /// crashes in a loop leaves some that have never renewed: they are no reason to keep dead
        /// instances. But if most instances have not renewed yet, all count.
        var significant: Numbers {
            if areMostNew { return all }
            return Numbers(
                expected: all.expected - neverRenewed.expected,
                overdue: all.overdue - neverRenewed.overdue)
        }
    }

    struct State {
        var counts = Counts()
        /// Whether too many were overdue at the last `settle`.
        private(set) var isExceeded = false
        private(set) var isProtected = false
        /// How many overdue instances each machine has: of all, and of those that have renewed.
        private var machines: [UInt64: Int] = [:]
        private var renewedMachines: [UInt64: Int] = [:]

        var hasLostFewMachines: Bool { counts.all.areExplained(by: machines) }

        /// Counts an overdue instance for its machine.
        mutating func count(_ machine: UInt64, hasRenewed: Bool, by difference: Int) {
            machines.add(difference, to: machine)
            if hasRenewed { renewedMachines.add(difference, to: machine) }
        }

        /// Decides again whether the scope is protected. Returns a note if that has changed.
        /// `queued`: leases that do not count as overdue, because their heartbeats may be queued.
        mutating func settle(
            except queued: [Counts], percentMax: Int, canBegin: Bool,
            scope: ProtectionScope
        ) -> Note? {
            var known = counts
            for some in queued {
                known.all.overdue -= some.all.overdue
                known.neverRenewed.overdue -= some.neverRenewed.overdue
            }
            let (expected, overdue) = (known.significant.expected, known.significant.overdue)
            let allowed = SelfPreservation.allowedOverdue(of: expected, percentMax: percentMax)
            let lost = known.areMostNew ? machines : renewedMachines
            isExceeded = overdue > allowed && !known.significant.areExplained(by: lost)
            let isNow = isExceeded && (canBegin || isProtected)
            if isNow == isProtected { return nil }
            isProtected = isNow
            return isNow
                ? .protectionEntered(
                    scope, overdue: overdue, expected: expected, allowed: allowed)
                : .protectionLeft(scope, overdue: overdue, expected: expected, allowed: allowed)
        }
    }

    /// At least one: where few instances are registered, a single dead one would otherwise stop all
    /// evictions.
    static func allowedOverdue(of expected: Int, percentMax: Int) -> Int {
        max(1, expected * percentMax / 100)
    }
}

/// Limits how many instances are evicted within any minute: a share of all, but at least one.
///
/// Counted in bins of a second over the last sixty, so no minute, wherever it starts, has more.
struct EvictionBudget {
    private let percentMax: Int
    private var bins: [Int] = Array(repeating: 0, count: 61)
    private var current: Int64 = .min
    private var spent = 0

    init(percentMax: Int) { self.percentMax = percentMax }

    /// Takes one eviction from the budget. Returns false if the last minute has used it up.
    /// `instances`: how many are registered now.
    mutating func take(of instances: Int, at now: Instant) -> Bool {
        roll(to: now.nanoseconds / TimeSpan.second.nanoseconds)
        // Instances evicted in this minute count too, because they were there when it began.
        let allowed = max(1, (instances + spent) * percentMax / 100)
        if spent >= allowed { return false }
        bins[Int(current % 61)] += 1
        spent += 1
        return true
    }

    private mutating func roll(to second: Int64) {
        if current == .min || second - current >= 61 {
            for index in bins.indices { bins[index] = 0 }
            spent = 0
            current = second
        }
        while current < second {
            current += 1
            spent -= bins[Int(current % 61)]
            bins[Int(current % 61)] = 0
        }
    }
}
