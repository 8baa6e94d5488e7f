/// An instance with checks, as every node holds it. Times are monotonic.
struct CheckedInstance {
    /// What a node knows of one check that it runs.
    struct Progress {
        /// When the check runs next, or when the present run was due.
        var due: Int64
        /// The kind of result that enough runs in a row have had; nil until then.
        var outcome: CheckOutcome?
        var reason = ""
        /// Results in a row that were worse than `outcome`; below 0: better.
        var streak = 0
        /// When the run of the latest result began.
        var began = Int64.min
        /// A node waits for the result of a run that begins at this time or later.
        var wanted = Int64.min
        /// Whether a run waits in the queue, or is under way.
        var isRunning = false
        /// Whether the last run may have waited for a time-out, or for a name server.
        var isSlow = false

        var finding: Finding { streak == 0 ? outcome?.finding ?? .pending : .pending }
    }

    /// A `Health` with the time at which it was first reported, anywhere.
    struct Evidence {
        let health: Health
        let reported: Int64
    }

    let slot: UInt32
    let checks: [Check]
    /// Equal at two nodes whose findings are about the same checks.
    let signature: UInt64
    /// When the entry was made. Other checks get another entry.
    let created: Int64
    /// The hash of the instance's zone.
    let zone: UInt64
    /// The hash of the address of the instance's machine.
    var machine: UInt64 = 0
    /// The hash of whoever vouches for `machine`: the source of the register, or the machine itself
    /// if it is probed.
    var caller: UInt64 = 0
    var removeAfter: Int64?
    /// As in `Record.State`.
    var source: [UInt8] = []
    var headers: [CheckHeader] = []

    /// The evidence with the highest version, on which all nodes converge.
    var latest: Evidence?
    /// The evidence that this node goes by: `latest`, unless that came late and is unconfirmed.
    var accepted: Evidence?
    /// What this node has concluded from silence.
    var silence: Silence?
    /// Since when all evidence has been of failure, if `accepted` is critical.
    var failingSince: Int64 = 0

    var isOwned = false
    /// Until when this node serves other nodes as a witness.
    var askedUntil = Int64.min
    /// One for each check while this node is the owner or a witness; otherwise empty.
    var progress: [Progress] = []
    /// Tells results that still matter from those of earlier runs.
    var serial: UInt64 = 0
    /// The share of the entry in `CheckTable.digest`.
    var digest: UInt64 = 0

    init(slot: UInt32, checks: [Check], zone: UInt64, at now: Int64) {
        (self.slot, self.checks, self.zone, created) = (slot, checks, zone, now)
        signature = checks.reduce(0) { sum, check in
            let target = Array("\(check.kind.rawValue) \(check.authority)\(check.path)".utf8)
            return ByteHash.join(sum &+ UInt64(check.interval), ByteHash.common.wide(target.span))
        }
    }

    /// What consumers are shown.
    var health: Health? {
        guard let silence, silence.health.state >= acceptedState else { return accepted?.health }
        return silence.health
    }

    var state: Health.State { health?.state ?? .passing }
    var latestState: Health.State { latest?.health.state ?? .passing }
    var acceptedState: Health.State { accepted?.health.state ?? .passing }
    var hasUnconfirmedEvidence: Bool { latest?.health != accepted?.health }
    var isOutBySilence: Bool { silence?.health.state == .critical }
    var outSince: Int64? { isOutBySilence ? silence?.since : nil }
    /// Whether the only check is the probe of crash detection.
    var isImplicit: Bool { checks[0].isImplicit }
}
