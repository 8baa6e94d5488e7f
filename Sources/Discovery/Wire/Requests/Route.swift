/// The routes of the bilibili API.
@usableFromInline
package enum Route: UInt8, CaseIterable, Sendable {
    case register, renew, cancel, set, fetch, fetchs, fetchAll, poll, polls, balance, nodes,
        exchange, drain, undrain, drains, why, schedule, evacuate, orders, events, consumers, split,
        warmUp, splitUpdate

    /// Writes and exchanges are POST, reads are GET; the other method is answered 405.
    package var isPost: Bool {
        switch self {
        case .register, .renew, .cancel, .set, .exchange, .drain, .undrain, .schedule, .evacuate,
            .split, .warmUp, .splitUpdate:
            true
        case .fetch, .fetchs, .fetchAll, .poll, .polls, .balance, .nodes, .drains, .why, .orders,
            .events, .consumers:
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
        case .orders: "orders"
        case .events: "events"
        case .consumers: "consumers"
        case .split: "split"
        case .warmUp: "warm-up"
        case .splitUpdate: "split/update"
        }
    }

    package var path: String { "/discovery/" + name }
}
