/// The state of an instance, with the reason.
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
    /// When it was seen. For the results of checks, this is their version.
    package var since: RecordVersion
    /// One for each check. Empty if all have the state above.
    package private(set) var results: [CheckResult] = []

    package init(_ state: State, reason: Reason, observer: [UInt8], since: RecordVersion) {
        self.state = state
        self.reason = reason
        self.observer = observer
        self.since = since
    }

    package func result(of check: Int) -> CheckResult {
        check < results.count ? results[check] : CheckResult(state, reason)
    }

    /// What concerns one check; nil if that passes. `check`: nil for all.
    package func narrowed(to check: Int?) -> Health? {
        guard let result = check.map(result) else { return self }
        if result.state == .passing { return nil }
        return Health(result.state, reason: result.reason, observer: observer, since: since)
    }

    package mutating func setResults(_ all: [CheckResult]) {
        results =
            all.count > 1 && state != .passing ? Array(all.prefix(Declarations.checksMax)) : []
    }

    /// Whether both are one report, whatever their results for the single checks.
    func isSameReport(as other: Health) -> Bool {
        !isOlder(than: other) && !other.isOlder(than: self)
    }

    /// A total order, so that all nodes keep the same of two results.
    func isOlder(than other: Health) -> Bool {
        if (since, state) != (other.since, other.state) {
            return (since, state) < (other.since, other.state)
        }
        return (observer + reason.text).precedes(other.observer + other.reason.text)
    }
}

/// The state of one check.
package struct CheckResult: Equatable, Sendable {
    package let state: Health.State
    package let reason: Reason

    package static let passing = CheckResult(.passing, .none)

    package init(_ state: Health.State, _ reason: Reason) {
        (self.state, self.reason) = (state, reason)
    }
}

extension [CheckResult] {
    /// The first of those with the worst state.
    var worst: CheckResult? { self.max { $0.state < $1.state } }
}

/// A time-out that keeps an instance out, in a record. Only a node that has not listed the instance
/// takes it over, and asks for indirect checks at once.
package struct TimeoutReport: Equatable, Sendable {
    package var health: Health
    package var check: Int
    package var age: TimeSpan
    package var isOfMassTimeout = false

    package init(health: Health, check: Int, age: TimeSpan) {
        self.health = health
        self.check = check
        self.age = age
    }
}

extension Health {
    /// Roughly the bytes in a message.
    var sizeEstimate: Int {
        results.reduce(reason.text.count + observer.count + 32) { $0 + $1.reason.text.count + 8 }
    }
}
