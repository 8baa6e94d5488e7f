/// Whether an instance takes traffic. The raw values are those on the wire.
package enum InstanceStatus: UInt8, Sendable {
    case up = 1
    case waiting = 2

    /// The status as a bit of the mask that a fetch asks with.
    package var mask: UInt8 { rawValue }
}

/// What a client has said of its instance, and the operator actions that travel with it, parsed
/// once.
struct InstanceSpec {
    /// Indirect, so that the spec of a plain instance is cheap to copy.
    private enum Declared {
        case nothing
        indirect case parsed(Declarations, OperatorActions)
    }

    let content: InstanceContent
    let status: InstanceStatus
    private let parsed: Declared

    /// For metadata that has no reserved key, or is not read.
    @inline(__always)
    init(_ content: InstanceContent, _ status: InstanceStatus) {
        (self.content, self.status, parsed) = (content, status, .nothing)
    }

    init(reading content: InstanceContent, _ status: InstanceStatus, _ versions: ActionVersions?) {
        (self.content, self.status) = (content, status)
        let (declared, actions) = (Declarations(content), OperatorActions(content, versions))
        parsed =
            declared == Declarations() && actions.isEmpty ? .nothing : .parsed(declared, actions)
    }

    @inline(__always)
    var declaresNothing: Bool { if case .nothing = parsed { true } else { false } }

    var declared: Declarations {
        if case .parsed(let declared, _) = parsed { declared } else { Declarations() }
    }

    var actions: OperatorActions {
        if case .parsed(_, let actions) = parsed { actions } else { OperatorActions() }
    }
}

extension NodeSettings {
    /// The instances of nodes declare nothing.
    func spec(of key: InstanceKey, _ state: Record.State) -> InstanceSpec {
        guard state.content.hasReservedKey, !key.isOfNode else {
            return InstanceSpec(state.content, state.status)
        }
        return InstanceSpec(reading: state.content, state.status, state.actionVersions)
    }
}
