/// The routes of the bilibili API.
@usableFromInline
package enum Route: UInt8, CaseIterable, Sendable {
    case register, renew, cancel, set, fetch, fetchs, fetchAll, poll, polls, balance, nodes,
        exchange, drain, undrain, drains, why, schedule, evacuate, rules, events, consumers, split,
        warmUp, splitUpdate, status, search, imported, edit, registered, unchecked

    /// Writes and exchanges are POST, reads are GET; the other method is answered 405.
    package var isPost: Bool {
        switch self {
        case .register, .renew, .cancel, .set, .exchange, .drain, .undrain, .schedule, .evacuate,
            .split, .warmUp, .splitUpdate, .edit:
            true
        case .fetch, .fetchs, .fetchAll, .poll, .polls, .balance, .nodes, .drains, .why, .rules,
            .events, .consumers, .status, .search, .imported, .registered, .unchecked:
            false
        }
    }

    /// The path behind `/discovery/`.
    package var name: String {
        switch self {
        case .register: "register"
        case .renew: "renew"
        case .cancel: "cancel"
        case .set: "set"
        case .fetch: "fetch"
        case .fetchs: "fetchs"
        case .fetchAll: "fetch/all"
        case .poll: "poll"
        case .polls: "polls"
        case .balance: "balance"
        case .nodes: "nodes"
        case .exchange: "exchange"
        case .drain: "drain"
        case .undrain: "undrain"
        case .drains: "drains"
        case .why: "why"
        case .schedule: "schedule"
        case .evacuate: "evacuate"
        case .rules: "orders"
        case .events: "events"
        case .consumers: "consumers"
        case .split: "split"
        case .warmUp: "warm-up"
        case .splitUpdate: "split/update"
        case .status: "status"
        case .search: "search"
        case .imported: "imported"
        case .edit: "edit"
        case .registered: "registered"
        case .unchecked: "unchecked"
        }
    }

    package var path: String { "/discovery/" + name }

    package init?(path: String) {
        guard let route = Self.byPath[path] else { return nil }
        self = route
    }

    private static let byPath = Dictionary(allCases.map { ($0.path, $0) }) { $1 }

    /// How many seconds a working node may take. `discovery forward` then asks the next node, and a
    /// command waits a little longer.
    package var seconds: Int {
        switch self {
        // Native clients wait long enough for a second node.
        case .register, .renew, .cancel, .set, .edit, .nodes, .status, .drain, .undrain, .schedule,
            .evacuate, .split, .splitUpdate, .warmUp:
            5
        // Longer than a node holds a poll, and shorter than any native client waits for one.
        case .poll, .polls, .fetch, .fetchs, .balance, .registered, .unchecked, .imported, .drains,
            .rules, .why, .consumers, .exchange:
            39
        // A held request for events may then wait for the peers.
        case .events, .search: 60
        case .fetchAll: 120
        }
    }

    /// Whether the response has a `ListTag`.
    package var hasTag: Bool { self == .fetch || self == .balance }

    /// Whether a node can hold the request until something changes.
    package var mayWait: Bool { hasTag || self == .poll || self == .polls || self == .events }

    /// What the code -404 means.
    package var absence: String {
        switch self {
        case .renew: "this node does not know the instance: register it again"
        case .cancel, .edit: "this node does not know the instance"
        case .fetch: "the app has no instance, or none in this zone"
        case .undrain: "there is no such drain"
        default: isPost ? "there is no such traffic rule" : "the app has no instance"
        }
    }

    /// Whether bilibili nodes serve the route too.
    package var isOfBilibili: Bool {
        [.register, .renew, .cancel, .set, .fetch, .fetchs, .fetchAll, .poll, .polls, .nodes]
            .contains(self)
    }
}
