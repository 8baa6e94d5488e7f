/// How orders stand in a record: as metadata, and as status 2 while they keep the instance out.
///
/// Release 1.1 stores them so, and an order given at either release therefore holds at both. This
/// file alone makes and reads that form.
extension Orders.Kind {
    fileprivate var key: String {
        switch self {
        case .maintenance: "discovery.consul.maintenance"
        case .override: "discovery.eureka.override"
        }
    }

    /// The metadata by which a client's write gives an order. `value`: nil ends it.
    package func entry(_ value: [UInt8]?) -> InstanceContent.Entry {
        .init(key: Array(key.utf8), value: value ?? [])
    }

    /// Nil for an entry that is no order.
    init?(_ entry: InstanceContent.Entry) {
        guard let kind = Self.allCases.first(where: { entry.key.elementsEqual($0.key.utf8) })
        else { return nil }
        self = kind
    }
}

extension Orders {
    /// Where the protocols of release 1.1 keep what a client has said of its status.
    package static let reportsKey = "discovery.consul.reports"
    package static let clientStatusKey = "discovery.eureka.status"

    /// Repeats an override that the instance has set for itself. It ends with an eviction.
    package static let ownOverrideKey = "discovery.eureka.own_override"

    /// `versions`: those of the record, if it has any.
    init(_ content: InstanceContent, _ versions: OrderVersions?) {
        self.init()
        for kind in Kind.allCases { self[kind] = content.value(for: kind.key).map(Array.init) }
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
        value(for: Orders.ownOverrideKey).map { $0 == value(for: Orders.Kind.override.key) }
            ?? false
    }

    /// Whether an operator's override keeps the instance out.
    var hasOperatorOverride: Bool { Orders(self, nil).isOverriddenOut && !hasOwnOverride }

    /// The worst state that a Consul client has reported of its TTL checks.
    var reportedState: Health.State {
        let reports = value(for: Orders.reportsKey) ?? []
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
    var orders: Orders { content.hasReservedKey ? Orders(content, orderVersions) : Orders() }

    /// The status without the effect of orders.
    var clientStatus: InstanceStatus { orders.clientStatus(of: status) }

    /// Returns false, and changes nothing, if the metadata has no room for the orders.
    mutating func setOrders(_ log: OrderLog, clientStatus: InstanceStatus, _ settings: NodeSettings)
        -> Bool
    {
        let old = orders
        for kind in Orders.Kind.allCases where log.orders[kind] == nil && old[kind] != nil {
            content = content.removing(kind.key)
        }
        let given = Orders.Kind.allCases.filter { log.orders[$0] ?? old[$0] != old[$0] }
        if !given.isEmpty {
            let entries = given.map { $0.entry(log.orders[$0]) }
            guard let marked = settings.withinLimit(content.merging(entries, keepsOld: true))
            else { return false }
            content = marked
        }
        status = log.orders.keepOut ? .waiting : clientStatus
        orderVersions = log.versions
        orderVersions?.isClientWaiting = log.orders.keepOut && clientStatus == .waiting
        return true
    }
}

extension Orders {
    /// `status`: that of the record.
    func clientStatus(of status: InstanceStatus) -> InstanceStatus {
        !keepOut ? status : isClientWaiting ? .waiting : .up
    }
}
