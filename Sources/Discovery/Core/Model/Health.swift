/// The state of an instance, with the evidence.
package struct Health: Equatable, Sendable {
    /// The raw values are on the wire.
    package enum State: UInt8, Comparable, Sendable {
        case passing
        /// Something is wrong, but the instance takes traffic.
        case warning
        case critical

        package static func < (one: State, other: State) -> Bool { one.rawValue < other.rawValue }

        package var name: String {
            switch self {
            case .passing: "passing"
            case .warning: "warning"
            case .critical: "critical"
            }
        }
    }

    package var state: State
    package var reason: Reason
    /// host:port of the node that has seen it.
    package var observer: [UInt8]
    /// When it was seen, wall nanoseconds. For the results of checks, this is their version.
    package var since: Int64

    package init(_ state: State, reason: Reason, observer: [UInt8], since: Int64) {
        self.state = state
        self.reason = reason
        self.observer = observer
        self.since = since
    }

    /// A total order, so that all nodes keep the same of two results.
    func isOlder(than other: Health) -> Bool {
        if (since, state) != (other.since, other.state) {
            return (since, state) < (other.since, other.state)
        }
        return (observer + reason.text).precedes(other.observer + other.reason.text)
    }
}

/// Silence that keeps an instance out, in a record. Only a node that has not listed the
/// instance takes it over, and asks the witnesses at once.
package struct SilenceReport: Equatable, Sendable {
    package var health: Health
    package var check: Int
    /// Nanoseconds.
    package var age: Int64

    package init(health: Health, check: Int, age: Int64) {
        self.health = health
        self.check = check
        self.age = age
    }
}
