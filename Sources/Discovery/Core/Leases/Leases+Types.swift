extension Leases {
    enum State: UInt8 {
        case none, fresh, overdue, lapsed, expired
    }

    /// What a new instance may still take over from an instance without heartbeats; see
    /// `SuccessorDetector`.
    enum Claim: UInt8 {
        case nothing, address, addressOrPlace
    }

    /// How late the heartbeats of an instance are, as far as this node was there to get them.
    /// `State` goes by the time alone, and decides on evictions; this decides on liveness.
    enum Lateness: Comparable {
        case timely, late, ended
    }

    struct Lease {
        var zone: UInt16 = 0
        var state = State.none
        var hasRenewed = false
        var uncounted: UncountedReason?
        var claim = Claim.nothing
        /// Whether the instance has been in `newlyQuiet` since its last renewal.
        var isQuiet = false
        var lateness = Lateness.timely
        /// Whether the instance has been overdue for a whole lease, and its zone's relay has still
        /// not said whether it has a later heartbeat.
        var isOutOfReach = false
    }

    /// An instance that may be evicted. The entry is outdated if the instance has renewed since, or
    /// is gone: then the slot's heartbeat has another time.
    struct Lapse {
        let slot: Slot
        let renewed: Instant
    }

    /// Each env is counted by itself, so that a test's abandoned instances keep no other dead one.
    struct Env {
        let name: String
        var zoneCount = 0
        var guardState = SelfPreservation.State()
        var budget: EvictionBudget
        /// After a self-preservation, the last clients have until then to renew.
        var graceEnd = Instant.min

        var isOfLoadTest: Bool { name.utf8.starts(with: AppKey.loadTestPrefix.utf8) }
    }

    /// The leases of one env in one zone.
    struct Zone {
        var name: [UInt8] = []
        var env = 0
        /// Instances, exempt ones among them.
        var count = 0
        var guardState = SelfPreservation.State()
        /// The overdue leases whose `Lateness` is still timely.
        var unproven = SelfPreservation.Counts()
        /// The instances that may be evicted, in the order in which their leases ended.
        var lapsed = Queue<Lapse>()
        /// The same for those whose self-preservation has lasted up to the ceiling.
        var expired = Queue<Lapse>()
        /// The zone is in `troubled`.
        var isTroubled = false
    }
}
