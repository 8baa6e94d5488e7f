/// How operator actions stand in a record: as metadata, and as status 2 while they keep the
/// instance out.
///
/// Stores and bilibili nodes hold them so. This file alone makes and reads that form.
extension OperatorActions.Kind {
    fileprivate var key: String {
        switch self {
        case .maintenance: "discovery.consul.maintenance"
        case .override: "discovery.eureka.override"
        }
    }

    /// The metadata by which a client's write gives an operator action. `value`: nil ends it.
    package func entry(_ value: [UInt8]?) -> InstanceContent.Entry {
        .init(key: Array(key.utf8), value: value ?? [])
    }

    /// Nil for an entry that is no operator action.
    init?(_ entry: InstanceContent.Entry) {
        guard let kind = Self.allCases.first(where: { entry.key.elementsEqual($0.key.utf8) })
        else { return nil }
        self = kind
    }
}

extension OperatorActions {
    /// Where Consul's and Eureka's APIs keep what a client has said of its status.
    package static let reportsKey = "discovery.consul.reports"
    package static let clientStatusKey = "discovery.eureka.status"

    /// Repeats an override that the instance has set for itself. It ends with an eviction.
    package static let ownOverrideKey = "discovery.eureka.own_override"

    /// `versions`: those of the record, if it has any.
    init(_ content: InstanceContent, _ versions: ActionVersions?) {
        self.init()
        for kind in Kind.allCases { self[kind] = content.value(for: kind.key).map(Array.init) }
        isOwnOverride = override != nil && content.hasOwnOverride
        guard keepOut else { return }
        isClientWaiting = versions?.isClientWaiting ?? Self.reportsFailure(content)
    }

    var isOverriddenOut: Bool { override.map { !$0.elementsEqual("UP".utf8) } ?? false }

    private static func reportsFailure(_ content: InstanceContent) -> Bool {
        content.value(for: clientStatusKey) != nil || content.reportedState == .critical
    }
}

extension InstanceContent {
    package var hasOwnOverride: Bool {
        value(for: OperatorActions.ownOverrideKey).map {
            $0 == value(for: OperatorActions.Kind.override.key)
        }
            ?? false
    }

    /// Whether an operator's override keeps the instance out.
    var hasOperatorOverride: Bool { OperatorActions(self, nil).isOverriddenOut && !hasOwnOverride }

    /// The worst state that a Consul client has reported of its TTL checks.
    var reportedState: Health.State {
        let reports = value(for: OperatorActions.reportsKey) ?? []
        let states: [Health.State] = [.critical, .warning]
        return states.first { reports.contains(#""status":"\#($0.name)""#.utf8) } ?? .passing
    }

    /// Whether a check that no node runs is critical. A maintenance is none.
    var reportsFailedCheck: Bool {
        let fixed = value(for: MachineRecords.fixedChecksKey) ?? []
        let isPlanned = ["service", "node"].contains {
            fixed.contains(#""_\#($0)_maintenance"#.utf8)
        }
        return reportedState == .critical
            || !isPlanned && fixed.contains(#""status":"critical""#.utf8)
    }
}

extension Record.State {
    var actions: OperatorActions {
        content.hasReservedKey ? OperatorActions(content, actionVersions) : OperatorActions()
    }

    /// The status without the effect of operator actions.
    var clientStatus: InstanceStatus { actions.clientStatus(of: status) }

    /// Returns false, and changes nothing, if the metadata has no room for the actions.
    mutating func setActions(
        _ log: ActionLog, clientStatus: InstanceStatus, _ settings: NodeSettings
    )
        -> Bool
    {
        let old = actions
        for kind in OperatorActions.Kind.allCases where log.actions[kind] == nil && old[kind] != nil
        {
            content = content.removing(kind.key)
        }
        let given = OperatorActions.Kind.allCases.filter { log.actions[$0] ?? old[$0] != old[$0] }
        var entries = given.map { $0.entry(log.actions[$0]) }
        let (ownKey, own) = (OperatorActions.ownOverrideKey, log.actions.override ?? [])
        if !log.actions.isOwnOverride {
            if content.value(for: ownKey) != nil { content = content.removing(ownKey) }
        } else if content.value(for: ownKey) != own[...] {
            entries.append(.init(key: Array(ownKey.utf8), value: own))
        }
        if !entries.isEmpty {
            guard let marked = settings.withinLimit(content.merging(entries, keepsOld: true))
            else { return false }
            content = marked
        }
        status = log.actions.keepOut ? .waiting : clientStatus
        actionVersions = log.versions
        actionVersions?.isClientWaiting = log.actions.keepOut && clientStatus == .waiting
        return true
    }
}

extension OperatorActions {
    /// `status`: that of the record.
    func clientStatus(of status: InstanceStatus) -> InstanceStatus {
        !keepOut ? status : isClientWaiting ? .waiting : .up
    }
}
