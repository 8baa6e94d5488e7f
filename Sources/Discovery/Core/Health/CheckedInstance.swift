/// An instance with checks, as every node holds it.
struct CheckedInstance {
    /// What a node knows of one check that it runs.
    struct Progress {
        /// When the check runs next, or when the present run was due.
        var due: Instant
        /// The kind of result that enough runs in a row have had; nil until then.
        var outcome: CheckOutcome?
        var reason = Reason.none
        /// Results in a row that were worse than `outcome`; below 0: better.
        var streak = 0
        /// When the run of the latest result began.
        var began = Instant.min
        /// A node waits for the result of a run that begins at this time or later.
        var wanted = Instant.min
        /// Whether a run waits in the queue, or is under way.
        var isRunning = false
        /// Whether the last run may have waited for a time-out, or for a name server.
        var isSlow = false

        var finding: Finding { streak == 0 ? outcome?.finding ?? .pending : .pending }
    }

    /// A `Health` with the time at which it was first reported, anywhere.
    struct Evidence {
        let health: Health
        let reported: Instant
    }

    let slot: Slot
    let key: InstanceKey
    let checks: [Check]
    /// Equal at two nodes whose findings are about the same checks.
    let signature: UInt64
    /// When the entry was made. Other checks get another entry.
    let created: Instant
    /// The hash of the instance's zone.
    let zone: UInt64
    /// The hash of the address of the instance's machine.
    private(set) var machine: UInt64 = 0
    /// The hash of whoever vouches for `machine`: the source of the register, or the machine itself
    /// if it is probed.
    private(set) var caller: UInt64 = 0
    var removeAfter: Int64?
    /// As in `Instance`.
    var upSince = WallTime(0)
    var firstAddress: [UInt8] = []
    var source = Source.unknown
    var headers: [CheckHeader] = []

    /// The evidence with the highest version, on which all nodes converge.
    var latest: Evidence?
    /// The evidence that this node goes by: `latest`, unless that came late and is unconfirmed.
    var accepted: Evidence?
    /// What this node has concluded from silence.
    var silence: Silence?
    /// Since when all evidence has been of failure, if `accepted` is critical.
    var failingSince = Instant(0)

    var isOwned = false
    /// Until when this node serves other nodes as a witness.
    var askedUntil = Instant.min
    /// One for each check while this node is the owner or a witness; otherwise empty.
    var progress: [Progress] = []
    /// Tells results that still matter from those of earlier runs.
    var serial: UInt64 = 0
    /// The share of the entry in `CheckTable.digest`.
    var digest: UInt64 = 0

    init(slot: Slot, key: InstanceKey, checks: [Check], at now: Instant) {
        (self.slot, self.key, self.checks, created) = (slot, key, checks, now)
        zone = Roster.zone(key.packed.span.extracting(key.zone.range))
        signature = checks.reduce(0) { sum, check in
            let target = Array("\(check.kind.rawValue) \(check.authority)\(check.path)".utf8)
            return ByteHash.join(sum &+ UInt64(check.interval), ByteHash.common.wide(target.span))
        }
    }

    /// What consumers are shown.
    var health: Health? {
        guard let silence else { return accepted?.health }
        guard let evidence = accepted?.health, evidence.state != .passing else {
            return silence.health
        }
        var shown = silence.health.state >= evidence.state ? silence.health : evidence
        shown.setResults(
            checks.indices.compactMap {
                [silence.health.result(of: $0), evidence.result(of: $0)].worst
            })
        return shown
    }

    var state: Health.State { max(acceptedState, silence?.health.state ?? .passing) }
    /// What consumers are shown of each check.
    var states: [Health.State] {
        let health = health
        return checks.indices.map { health?.result(of: $0).state ?? .passing }
    }
    /// The latest evidence of each check.
    var results: [CheckResult] { checks.indices.map { latest?.health.result(of: $0) ?? .passing } }
    var latestState: Health.State { latest?.health.state ?? .passing }
    var acceptedState: Health.State { accepted?.health.state ?? .passing }
    var hasUnconfirmedEvidence: Bool { latest?.health != accepted?.health }
    var isOutBySilence: Bool { silence?.health.state == .critical }
    var outSince: Instant? { isOutBySilence ? silence?.since : nil }
    /// Whether the only check is the probe of crash detection.
    var isImplicit: Bool { checks[0].isImplicit }

    var hasStandIn: Bool { checks.contains(where: \.hasStandIn) }

    var hasFailed: Bool { state == .critical && health?.reason != .awaitingFirstPass }
    var hasTTL: Bool { checks.contains { $0.kind == .ttl } }

    /// Whether probes have found the service, or still may.
    var mayAnswer: Bool {
        if isImplicit { return latest != nil && state != .critical }
        return !hasFailed && checks.contains { $0.kind != .ttl }
    }

    /// How long the checks may take to turn critical when the service has gone.
    var detectionTime: Int64 {
        checks.reduce(0) { max($0, ($1.interval + $1.timeout) * Int64($1.failures)) }
            + 30 * Duration.second
    }

    func wasHeard(within age: Int64, _ heartbeats: Heartbeats, _ now: Instant) -> Bool {
        checks.indices.contains {
            checks[$0].kind == .ttl && heartbeats.age(of: slot, check: $0, at: now) < age
        }
    }

    /// When the instance is to be hidden; nil if it is not, or is already.
    var hiding: Instant? {
        guard let outSince, let removeAfter, silence?.isHidden == false else { return nil }
        return outSince + removeAfter
    }

    /// Whether a TTL check passes by the last heartbeat.
    func isWithinTTL(_ heartbeats: Heartbeats, at now: Instant) -> Bool {
        checks.indices.contains { heartbeats.age(of: slot, check: $0, at: now) < checks[$0].ttl }
    }

    func hasExpiredTTL(_ heartbeats: Heartbeats, at now: Instant) -> Bool {
        checks.indices.contains {
            checks[$0].kind == .ttl
                && heartbeats.age(of: slot, check: $0, at: now) >= checks[$0].ttl
        }
    }

    /// Derives `machine` and `caller`. The machine is the one that the first probe calls, or else
    /// that of the first address.
    mutating func locate(_ hash: ByteHash) {
        let probed = checks.first { $0.kind != .ttl }.map { Array($0.host.utf8) }
        let host = probed ?? URLParts(firstAddress).map { Array($0.host) } ?? firstAddress
        machine = source.machine(host, hash)
        caller = probed == nil && source.isKnown ? hash.wide(source.bytes.span) : machine
    }

    /// Adds what peers and the store get of the checks.
    func complete(_ state: inout Record.State, at now: Instant) {
        (state.source, state.checkHeaders) = (source.bytes, headers)
        state.health = latest?.health
        state.healthAge = latest.map { now - $0.reported } ?? 0
        guard isOutBySilence, let silence else { return }
        state.silenceReport = SilenceReport(
            health: silence.health, check: silence.check, age: now - silence.since)
    }
}
