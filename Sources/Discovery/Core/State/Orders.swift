/// What operators have ordered for an instance, besides a drain. Orders end with a cancel, and with
/// a later order of their kind, but with no other write.
package struct Orders: Equatable, Sendable {
    package enum Kind: CaseIterable, Sendable { case maintenance, override }

    /// The reason of a maintenance.
    package var maintenance: [UInt8]?
    /// The name of the status that takes the place of the client's.
    package var override: [UInt8]?
    /// Whether the client itself has set status 2, which an order that keeps it out would hide.
    var isClientWaiting = false

    package init() {}

    package subscript(kind: Kind) -> [UInt8]? {
        get { kind == .maintenance ? maintenance : override }
        set { if kind == .maintenance { maintenance = newValue } else { override = newValue } }
    }

    var isEmpty: Bool { maintenance == nil && override == nil }
    var keepOut: Bool { maintenance != nil || isOverriddenOut }
}

/// When each kind of order was last given or ended, as a version; 0 if never.
///
/// A record holds the whole instance, so the newer of two may have missed an order. With these
/// versions the order is kept all the same. They are in no digest, and earlier releases drop them.
package struct OrderVersions: Equatable, Sendable {
    package var maintenance: RecordVersion
    package var override: RecordVersion
    /// As in `Orders`.
    package var isClientWaiting = false

    package init(all version: RecordVersion = .zero) {
        (maintenance, override) = (version, version)
    }

    subscript(kind: Orders.Kind) -> RecordVersion {
        get { kind == .maintenance ? maintenance : override }
        set { if kind == .maintenance { maintenance = newValue } else { override = newValue } }
    }

    var isEmpty: Bool { maintenance == .zero && override == .zero }

    func restamped(_ corrected: (RecordVersion) -> RecordVersion) -> OrderVersions {
        var versions = self
        for kind in Orders.Kind.allCases { versions[kind] = corrected(self[kind]) }
        return versions
    }
}

/// The last order of each kind, with its version. The later one wins, kind by kind.
struct OrderLog: Equatable {
    private(set) var orders = Orders()
    private(set) var versions = OrderVersions()

    init() {}

    init(_ orders: Orders, _ versions: OrderVersions) {
        (self.orders, self.versions) = (orders, versions)
    }

    /// What a cancel in this version leaves.
    init(cancelled version: RecordVersion) { versions = OrderVersions(all: version) }

    /// The orders of a record. One without their versions has come through a node that keeps none:
    /// whatever differs from `known` was then ordered with it.
    init(_ state: Record.State, version: RecordVersion, known: OrderLog) {
        orders = state.orders
        versions = state.orderVersions ?? known.versions
        guard state.orderVersions == nil else { return }
        for kind in Orders.Kind.allCases where orders[kind] != known.orders[kind] {
            versions[kind] = version
        }
    }

    var isEmpty: Bool { orders.isEmpty && versions.isEmpty }

    /// `value`: nil ends the order.
    mutating func give(_ kind: Orders.Kind, _ value: [UInt8]?, version: RecordVersion) {
        (orders[kind], versions[kind]) = (value, version)
    }

    /// Takes the later orders of `other`. Returns whether that has changed what is ordered.
    @discardableResult
    mutating func merge(_ other: OrderLog) -> Bool {
        var isChanged = false
        for kind in Orders.Kind.allCases where other.versions[kind] > versions[kind] {
            isChanged = isChanged || orders[kind] != other.orders[kind]
            give(kind, other.orders[kind], version: other.versions[kind])
        }
        return isChanged
    }
}
