package import DiscoveryCore

/// The routes of the bilibili API.
@usableFromInline
package enum Route: UInt8, CaseIterable, Sendable {
    case register, renew, cancel, set, fetch, fetchs, fetchAll, poll, polls, balance, nodes,
        exchange, drain, undrain, drains, why, schedule, evacuate, rules, events, consumers, split,
        warmUp, splitUpdate, status, search, imported, edit, registered, unchecked

    /// The other method gets 405.
    private enum Method { case get, post }

    /// Native clients wait long enough for a second node.
    private static let quick = 5
    /// Longer than a node holds a poll, and shorter than any native client waits for one.
    private static let held = 39

    /// All that a route is, besides its case in `RequestReader`.
    @inline(__always)
    private var row: (method: Method, name: String, kind: Operation.Kind, seconds: Int) {
        switch self {
        case .register: (.post, "register", .register, Self.quick)
        case .renew: (.post, "renew", .renew, Self.quick)
        case .cancel: (.post, "cancel", .cancel, Self.quick)
        case .set: (.post, "set", .set, Self.quick)
        case .edit: (.post, "edit", .register, Self.quick)
        case .fetch: (.get, "fetch", .query, Self.held)
        case .fetchs: (.get, "fetchs", .query, Self.held)
        case .fetchAll: (.get, "fetch/all", .query, 120)
        case .poll: (.get, "poll", .query, Self.held)
        case .polls: (.get, "polls", .query, Self.held)
        case .balance: (.get, "balance", .query, Self.held)
        case .search: (.get, "search", .query, 60)
        case .imported: (.get, "imported", .query, Self.held)
        case .registered: (.get, "registered", .examine, Self.held)
        case .unchecked: (.get, "unchecked", .examine, Self.held)
        case .nodes: (.get, "nodes", .nodes, Self.quick)
        case .status: (.get, "status", .status, Self.quick)
        case .exchange: (.post, "exchange", .exchange, Self.held)
        case .drain: (.post, "drain", .drain, Self.quick)
        case .undrain: (.post, "undrain", .drain, Self.quick)
        case .drains: (.get, "drains", .drains, Self.held)
        case .schedule: (.post, "schedule", .steer, Self.quick)
        case .evacuate: (.post, "evacuate", .steer, Self.quick)
        case .split: (.post, "split", .steer, Self.quick)
        case .splitUpdate: (.post, "split/update", .steer, Self.quick)
        case .warmUp: (.post, "warm-up", .steer, Self.quick)
        case .rules: (.get, "orders", .rules, Self.held)
        case .why: (.get, "why", .why, Self.held)
        case .consumers: (.get, "consumers", .consumers, Self.held)
        // A held request for events may then wait for the peers.
        case .events: (.get, "events", .events, 60)
        }
    }

    package var isPost: Bool { row.method == .post }
    /// The path behind `/discovery/`.
    package var name: String { row.name }
    /// The kind of operation, which decides who may send the request.
    package var kind: Operation.Kind { row.kind }
    package var path: String { "/discovery/" + name }

    package init?(path: String) {
        guard let route = Self.byPath[path] else { return nil }
        self = route
    }

    private static let byPath = Dictionary(allCases.map { ($0.path, $0) }) { $1 }

    /// How many seconds a working node may take. `discovery forward` then asks the next node, and a
    /// command waits a little longer.
    package var seconds: Int { row.seconds }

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
