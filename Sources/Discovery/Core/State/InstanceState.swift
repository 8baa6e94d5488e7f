/// Whether an instance takes traffic, or the first reason why it does not. Metrics, commands and
/// the dashboard all show this. The order is that of urgency.
package enum InstanceState: Int, CaseIterable, Comparable, Sendable {
    case failing, unreachable, drained, evacuated
    /// A split gives the subset of the instance 0 %.
    case excluded
    /// Its client or an operator has set status 2, or it is in maintenance.
    case waiting
    /// Listed, although no node can tell whether the instance is alive.
    case unknown
    /// Listed and healthy.
    case serving

    init(_ availability: Availability, _ liveness: Liveness) {
        let own: InstanceState =
            switch liveness {
            case .failing: .failing
            case .unreachable: .unreachable
            case .unknown: .unknown
            case .healthy: .serving
            }
        self = availability.causes.reduce(own) { state, cause in
            switch cause {
            case .crash, .check: state == .unreachable ? state : .failing
            case .drain: min(state, .drained)
            case .evacuation: min(state, .evacuated)
            case .split: min(state, .excluded)
            case .client, .maintenance, .override, .machine, .superseded: min(state, .waiting)
            }
        }
    }

    package var name: String {
        switch self {
        case .failing: "failing"
        case .unreachable: "unreachable"
        case .drained: "drained"
        case .evacuated: "evacuated"
        case .excluded: "excluded"
        case .waiting: "waiting"
        case .unknown: "unknown"
        case .serving: "serving"
        }
    }

    package static func < (one: Self, other: Self) -> Bool { one.rawValue < other.rawValue }
}

/// How many instances are in each state.
package struct StateCounts: Equatable, Sendable {
    /// One lane for each state: a ninth state needs a wider vector.
    private var counts = SIMD8<Int32>.zero

    package init() {}

    package subscript(state: InstanceState) -> Int { Int(counts[state.rawValue]) }
    package var total: Int { Int(counts.wrappedSum()) }
    package var isMostlyFailed: Bool { 2 * (self[.failing] + self[.unreachable]) > total }

    package mutating func add(_ difference: Int32, to state: InstanceState) {
        counts[state.rawValue] += difference
    }

    mutating func add(_ other: StateCounts) { counts &+= other.counts }
}
