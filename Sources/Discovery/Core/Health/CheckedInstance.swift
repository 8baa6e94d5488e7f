/// An instance with checks, and what is known of their results. Every node holds one, whichever
/// node makes the checks.
struct CheckedInstance {
    /// The checking node's replicated result, with the time at which any node first reported it.
    struct CheckReport {
        let health: Health
        let reported: Instant
    }

    /// So long before a TTL expires, the peers that may withhold a heartbeat are asked for it.
    static let queryLead = 3 * TimeSpan.second

    let slot: Slot
    let key: InstanceKey
    let checks: [Check]
    /// Equal at two nodes whose check statuses are about the same checks.
    let signature: UInt64
    /// When the entry was made. Other checks get another entry.
    let created: Instant
    /// The hash of the instance's zone.
    let zone: UInt64
    /// The hash of the address of the instance's machine.
    private(set) var machine: UInt64 = 0
    /// The hash of whoever vouches for `machine`: the source of the registration, or the machine
    /// itself if it is probed.
    private(set) var caller: UInt64 = 0
    var removeAfter: TimeSpan?
    /// As in `Instance`.
    var upSince = WallTime(0)
    var registered = WallTime(0)
    /// When this node has learned of the last registration.
    var learnedOfRegistration: Instant
    var firstAddress: [UInt8] = []
    var source = Source.unknown
    var headers: [CheckHeader] = []

    /// The report with the highest version, on which all nodes converge.
    var latest: CheckReport?
    /// The report that this node goes by: `latest`, unless that came late and is unconfirmed.
    var accepted: CheckReport?
    /// Since when all results have been failures, if `accepted` is critical.
    var failingSince = Instant(0)
    var timeout: Timeout?
    /// An indirect check has found all probes passing at this time or later.
    var lastAnswer = Instant.min
    /// Nil unless the check has the role `lease`.
    var port: OverduePort?

    /// Whether this is the checking node, which reports the results.
    var isOwnCheck = false
    /// Whether this node runs the checks without being asked.
    var isWatched = false

    init(slot: Slot, key: InstanceKey, checks: [Check], at now: Instant) {
        (self.slot, self.key, self.checks, created) = (slot, key, checks, now)
        learnedOfRegistration = now
        zone = Roster.zone(key.packed.span.extracting(key.zone.range))
        signature = checks.reduce(0) { sum, check in
            let target = Array("\(check.kind.rawValue) \(check.authority)\(check.path)".utf8)
            // That interval follows the node's lease, which nodes need not agree on.
            let interval = check.role == .lease ? 0 : UInt64(check.interval.nanoseconds)
            return ByteHash.join(sum &+ interval, ByteHash.common.wide(target.span))
        }
    }

    // MARK: What follows from the results

    var probing: Liveness.Observations.Probing {
        if acceptedState == .critical { return .fails }
        if timeout != nil { return .timesOut }
        if let port { return port.status == .unable ? .impossible : .answers }
        // A warning is surely an answer only if it is for status 429.
        let isSkipped = acceptedState == .warning && accepted?.health.reason.isOverload != true
        return hasProbe && !isSkipped ? .answers : .impossible
    }

    /// What consumers are shown.
    var health: Health? {
        let reported = accepted?.health
        guard let timeout else { return reported }
        guard let reported, reported.state != .passing else { return timeout.health }
        var shown = timeout.health.state >= reported.state ? timeout.health : reported
        shown.setResults(
            checks.indices.compactMap {
                [timeout.health.result(of: $0), reported.result(of: $0)].worst
            })
        return shown
    }

    var state: Health.State { max(acceptedState, timeout?.health.state ?? .passing) }

    /// Nil while the checks pass.
    var shownHealth: Health? { state == .passing ? nil : health }

    /// What consumers are shown of each check.
    var states: [Health.State] {
        let health = health
        return checks.indices.map { health?.result(of: $0).state ?? .passing }
    }

    /// The latest report of each check.
    var results: [CheckResult] { checks.indices.map { latest?.health.result(of: $0) ?? .passing } }
    var latestState: Health.State { latest?.health.state ?? .passing }
    var acceptedState: Health.State { accepted?.health.state ?? .passing }
    var hasUnconfirmedReport: Bool { latest?.health != accepted?.health }
    var hasFailed: Bool { state == .critical && health?.reason != .awaitingFirstPass }

    /// Whether an indirect check has ended against the instance. No report says so.
    var isDown: Bool { timeout != nil }
    /// Whether a time-out keeps the instance out of traffic.
    var isOut: Bool { timeout?.listing == .out }
    var outSince: Instant? { isOut ? timeout?.firstOut : nil }
    var isPastRemoveAfter: Bool { timeout?.unlistedAddress != nil }

    /// When the instance is to be unlisted; nil if it is not, or is already.
    var unlistingDue: Instant? {
        guard let outSince, let removeAfter, !isPastRemoveAfter else { return nil }
        return outSince + removeAfter
    }

    // MARK: The checks

    var role: Check.Role { checks[0].role }
    var isImplicit: Bool { role != .declared }
    var hasTTL: Bool { checks.contains { $0.kind == .ttl } }
    /// Whether a missing heartbeat soon shows its end. No other app can pass such a check.
    var hasShortTTL: Bool { checks.contains { $0.kind == .ttl && $0.ttl <= 5 * TimeSpan.minute } }
    var hasProbe: Bool { checks.contains { $0.kind != .ttl } }

    /// Whether a time-out at all nodes makes the instance unreachable. A port that never accepted
    /// may be behind a firewall.
    var canTimeOut: Bool {
        switch role {
        case .declared: true
        case .permanent: latest != nil
        case .pod: false
        case .lease: port?.hasLeaseEnded == true
        }
    }

    /// Whether the instance is listed, and a confirmed time-out would have to be decided on.
    var awaitsTimeout: Bool { canTimeOut && timeout?.listing ?? .rechecking == .rechecking }

    /// Whether a check status at this node is a reason to ask other nodes.
    func raisesSuspicion(_ status: CheckStatus) -> Bool {
        if port != nil { return status == .timedOut || status == .failing }
        return status == .timedOut && (!isImplicit || latest != nil)
    }

    /// Whether probes have found the service, or still may.
    var mayAnswer: Bool {
        isImplicit ? latest != nil && state != .critical : !hasFailed && hasProbe
    }

    /// How long the checks may take to turn critical when the service has gone.
    var detectionTime: TimeSpan {
        checks.reduce(.zero) { max($0, ($1.interval + $1.timeout) * $1.failures) }
            + 30 * TimeSpan.second
    }

    /// Since when every check is known to have passed.
    func lastHeard(_ heartbeats: Heartbeats) -> Instant {
        if port != nil { return max(lastAnswer, heartbeats[slot].time) }
        return checks.indices.reduce(Instant.max) { time, check in
            min(time, checks[check].kind == .ttl ? heartbeats[slot, check: check].time : lastAnswer)
        }
    }

    func wasHeard(within age: TimeSpan, _ heartbeats: Heartbeats, _ now: Instant) -> Bool {
        checks.indices.contains {
            checks[$0].kind == .ttl && heartbeats.age(of: slot, check: $0, at: now) < age
        }
    }

    /// Whether a TTL check passes by the last heartbeat.
    func isWithinTTL(_ heartbeats: Heartbeats, at now: Instant) -> Bool {
        checks.indices.contains { heartbeats.age(of: slot, check: $0, at: now) < checks[$0].ttl }
    }

    /// The time until the first TTL expires, below zero once it has. Nil without a TTL check.
    func ttlLeft(_ heartbeats: Heartbeats, at now: Instant) -> TimeSpan? {
        checks.indices.lazy.filter { checks[$0].kind == .ttl }
            .map { checks[$0].ttl - heartbeats.age(of: slot, check: $0, at: now) }.min()
    }

    func hasExpiredTTL(_ heartbeats: Heartbeats, at now: Instant) -> Bool {
        ttlLeft(heartbeats, at: now) ?? .max <= .zero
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
        if port == nil { (state.source, state.checkHeaders) = (source.bytes, headers) }
        state.health = latest?.health
        state.healthAge = latest.map { now - $0.reported } ?? .zero
        guard let outSince, let timeout else { return }
        state.timeoutReport = TimeoutReport(
            health: timeout.health, check: timeout.check, age: now - outSince)
        state.timeoutReport?.isOfMassTimeout = timeout.isOfMass
    }
}

/// What the nodes of its zone find at the port of an instance whose heartbeats are overdue. Each
/// node asks for itself, because nodes differ on which instances are overdue.
struct OverduePort {
    /// No time-out counts while the lease is running.
    var hasLeaseEnded: Bool
    /// Passing once the port has accepted. Until then, the instance is like one that cannot be
    /// probed.
    var status = CheckStatus.unable
}

/// A check that has timed out at every reachable node of its instance's zone.
struct Timeout {
    enum Listing: Equatable {
        /// The app fails open.
        case kept(since: Instant)
        /// The app has stopped failing open, perhaps because the network is back. So the instance
        /// stays listed until new runs have timed out too.
        case rechecking
        case out
    }

    /// What another node says of a longer time-out is cut to this.
    static let ageMax = 30 * TimeSpan.day
    /// An instance that has been out for longer, here or at a peer, is taken for gone.
    static let settlingTime = TimeSpan.minute

    /// Critical while the instance is out, and otherwise a warning.
    var health: Health
    /// The position of the check.
    let check: Int
    var listing: Listing
    /// By this time the instance had stopped answering.
    var began: Instant
    /// When the instance went out, here or at a peer. Failing open resets it unless it is settled.
    var firstOut: Instant?
    /// Whether the time-out came during a mass time-out.
    var isOfMass = false
    /// Set while the instance is left out of all lists: the hash of its address.
    var unlistedAddress: UInt64?

    static func isSettled(outSince: Instant?, at now: Instant) -> Bool {
        now - (outSince ?? now) >= settlingTime
    }
}

extension CheckedInstance {
    /// A response to an indirect check, with this node's time-out and no statuses yet.
    func blankResponse(at now: Instant) -> IndirectCheckResponse {
        var response = IndirectCheckResponse()
        response.outFor = outSince.map { now - $0 }
        response.isOfMassTimeout = timeout?.isOfMass == true
        return response
    }
}
