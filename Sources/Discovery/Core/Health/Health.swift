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
    package var reason: [UInt8]
    /// host:port of the node that has seen it.
    package var observer: [UInt8]
    /// When it was seen, wall nanoseconds. For the results of checks, this is their version.
    package var since: Int64

    package init(_ state: State, reason: [UInt8], observer: [UInt8], since: Int64) {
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
        return (observer + reason).precedes(other.observer + other.reason)
    }

    /// The metadata key of the mark: `critical: REASON, seen by NODE`, or the same for a warning.
    ///
    /// Readers get the mark with every such instance whose own status is up, and so do Go nodes and
    /// nodes of release 1.0. Whatever comes back from them with the mark says by itself that its
    /// status 2 is not the client's. So no copy can keep a healthy instance out of traffic.
    package static let markKey = "discovery.health"

    var mark: InstanceContent.Entry {
        let text = Array("\(state.name): ".utf8) + reason + ", seen by ".utf8 + observer
        return InstanceContent.Entry(key: Array(Self.markKey.utf8), value: text)
    }
}

extension InstanceContent {
    /// The state that the mark names; nil without a mark.
    package var markedState: Health.State? {
        guard hasReservedKey,
            let mark = unpacked.metadata.first(where: { $0.key.elementsEqual(Health.markKey.utf8) })
        else { return nil }
        return mark.value.starts(with: "critical: ".utf8) ? .critical : .warning
    }
}

extension Record.State {
    /// Restores what the client has said. Returns the state that the mark named, if there was one.
    mutating func removeMark() -> Health.State? {
        guard let marked = content.markedState else { return nil }
        content = content.removing(Health.markKey)
        if marked == .critical { status = .up }
        return marked
    }
}

extension Record {
    /// For the store, which release 1.0 may read without knowing the mark.
    var unmarked: Record {
        guard var state, state.removeMark() != nil else { return self }
        var record = self
        record.kind = .instance(state)
        return record
    }
}
