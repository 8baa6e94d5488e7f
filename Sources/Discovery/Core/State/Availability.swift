/// What holds of an instance besides what its client has said; see `Node.conditions`.
package struct Conditions: Equatable, Sendable {
    /// An operator keeps the instance out of traffic.
    package var isDrained = false
    /// A port that was open refuses connections.
    package var crash: Health?
    /// Nil while the checks pass.
    package var check: Health?
    /// The checks have timed out for `remove_after`.
    package var isPastRemoveAfter = false
    /// The instance is a `MirroredCopy`, and the provider has its own registration or a newer copy.
    package var isSuperseded = false
    package var machine: MachineRecords?
    /// The key of the traffic rule that keeps the instance out: an evacuation of its zone or its
    /// machine, or a split that gives its subset 0 %.
    package var exclusion: InstanceKey?
    /// Nil unless the app has a split or a warm-up.
    package var weight: ShapedWeight?
    /// Follows from the others, from the lease, and from whether the instance's zone is lost.
    package var liveness = Liveness.healthy
    /// The instance has been out of traffic since its process started or failed.
    package var awaitsTraffic = false

    package init() {}

    @inline(__always)
    var isEmpty: Bool {
        guard case nil = crash, case nil = check, case nil = machine, case nil = exclusion,
            case nil = weight
        else {
            return false
        }
        return !isDrained && !isPastRemoveAfter && !isSuperseded && liveness == .healthy
            && !awaitsTraffic
    }

    /// The result to show; nil if there is none. A crash outweighs the results of checks.
    package var health: Health? { crash ?? check }
}

/// Why an instance takes no traffic. Protocols switch over this without a default, so the compiler
/// finds every place that has to show a new case.
package enum Cause: Equatable, Sendable {
    /// The client has set status 2.
    case client
    case maintenance
    /// An operator has given the instance another status than up.
    case override
    case crash(Health)
    case check(Health)
    case drain
    /// The machine of the instance is in maintenance, or fails a check.
    case machine
    case evacuation
    /// A split gives the subset of the instance 0 %.
    case split
    /// See `Conditions.isSuperseded`.
    case superseded

    package var name: String {
        switch self {
        case .client: "client"
        case .maintenance: "maintenance"
        case .override: "override"
        case .crash: "crash"
        case .check: "check"
        case .drain: "drain"
        case .machine: "machine"
        case .evacuation: "evacuation"
        case .split: "split"
        case .superseded: "superseded"
        }
    }
}

/// Whether an instance takes traffic. Nothing else decides that.
package struct Availability: Equatable, Sendable {
    /// All that keep the instance out, in the order of `Cause`.
    package private(set) var causes: [Cause] = []
    /// A fault that keeps nothing out.
    package private(set) var warning: Health?

    package init(
        _ status: InstanceStatus, _ conditions: Conditions,
        _ actions: OperatorActions = OperatorActions()
    ) {
        if actions.clientStatus(of: status) == .waiting { causes.append(.client) }
        if actions.maintenance != nil { causes.append(.maintenance) }
        if actions.isOverriddenOut { causes.append(.override) }
        if let crash = conditions.crash { causes.append(.crash(crash)) }
        if let check = conditions.check, check.state == .critical { causes.append(.check(check)) }
        if conditions.isDrained { causes.append(.drain) }
        if conditions.machine?.obstacle != nil { causes.append(.machine) }
        if let rule = conditions.exclusion { causes.append(rule.isOfSplit ? .split : .evacuation) }
        if conditions.isSuperseded { causes.append(.superseded) }
        if conditions.health?.state == .warning { warning = conditions.health }
    }

    package var status: InstanceStatus { causes.isEmpty ? .up : .waiting }
}
