/// Whether an instance takes traffic. The raw values are those on the wire.
package enum InstanceStatus: UInt8, Sendable {
    case up = 1
    case waiting = 2

    /// The status as a bit of the mask that a fetch asks with.
    package var mask: UInt8 { rawValue }
}

/// What a client has said of its instance, parsed once.
struct InstanceSpec {
    /// Indirect, so that the spec of a plain instance is cheap to copy.
    private enum Declared {
        case nothing
        indirect case parsed(Declarations)
    }

    let content: InstanceContent
    let status: InstanceStatus
    private let parsed: Declared

    /// `declared`: nil if the metadata has no reserved key, or is not read.
    init(_ content: InstanceContent, _ status: InstanceStatus, declared: Declarations? = nil) {
        (self.content, self.status) = (content, status)
        if let declared, declared != Declarations() {
            parsed = .parsed(declared)
        } else {
            parsed = .nothing
        }
    }

    @inline(__always)
    var declaresNothing: Bool { if case .nothing = parsed { true } else { false } }

    var declared: Declarations {
        if case .parsed(let declared) = parsed { declared } else { Declarations() }
    }
}

extension NodeSettings {
    /// The instances of nodes declare nothing.
    func spec(of key: InstanceKey, _ state: Record.State) -> InstanceSpec {
        guard state.content.hasReservedKey, isHealthAware, !key.isOfNode else {
            return InstanceSpec(state.content, state.status)
        }
        return InstanceSpec(state.content, state.status, declared: Declarations(state.content))
    }
}
