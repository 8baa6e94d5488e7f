import DiscoveryCore

/// Two processes with one key. The first sets an override for itself and dies, as a client of
/// Eureka may. The second registers at a node that lacks the first, and must get traffic.
///
/// Another instance, `overridden`, reports the same of itself after an operator has taken it out.
/// `contested` reports the operator's status itself, at a node that may have missed the override.
enum Successor {
    enum Action {
        case overrideAndDie, register, takeOut, reportDown
        case registerContested, takeContestedOut, reportTheSame

        fileprivate var key: InstanceKey {
            switch self {
            case .overrideAndDie, .register: Successor.key
            case .takeOut, .reportDown: Successor.overridden
            case .registerContested, .takeContestedOut, .reportTheSame: Successor.contested
            }
        }

        fileprivate var isUpdate: Bool {
            [.reportDown, .takeContestedOut, .reportTheSame].contains(self)
        }
    }

    static let key = Names.instance(app: 97, zone: Host.zoneName(0), provider: 0)

    static let overridden = Names.instance(app: 95, zone: Host.zoneName(0), provider: 0)
    static let contested = Names.instance(app: 95, zone: Host.zoneName(0), provider: 1)
    static let outOfService = Array("OUT_OF_SERVICE".utf8)

    /// Only the second process is permanent, which tells the two apart.
    fileprivate static func registration(of key: InstanceKey, lease: String) -> Operation {
        let entry = InstanceContent.Entry(
            key: Array(Declarations.leaseKey.utf8), value: Array(lease.utf8))
        // Without an address, no node probes the instance.
        let content = InstanceContent(region: [], version: [], addrs: [], metadata: [entry])
        guard let content else { preconditionFailure("the content is short") }
        return .register(Registration(key: key, content: content, status: .up))
    }

    fileprivate static func operatorOverride(of key: InstanceKey) -> Operation {
        let entries = SetRequest.Metadata.merged([OperatorActions.Kind.override.entry(outOfService)]
        )
        return .set(SetRequest(changes: [.init(key: key, status: nil, metadata: entries)]))
    }

    fileprivate static func ownOverride(of key: InstanceKey, _ status: [UInt8] = Array("DOWN".utf8))
        -> Operation
    {
        let entries = [
            OperatorActions.Kind.override.entry(status),
            .init(key: Array(OperatorActions.ownOverrideKey.utf8), value: status),
        ]
        var change = SetRequest.Change(key: key, status: nil, metadata: .merged(entries))
        change.isOwnReport = true
        return .set(SetRequest(changes: [change]))
    }
}

extension World {
    func carryOut(_ action: Successor.Action, at host: Host) {
        let key = action.key
        guard takesActions(host), (instance(key, on: host) != nil) == action.isUpdate else {
            return
        }
        trace.add(now, host.name, "operator", "\(action) \(Names.text(key))")
        lastChange = now
        let permanent = Successor.registration(of: key, lease: Declarations.permanent)
        let operations =
            switch action {
            case .overrideAndDie:
                [Successor.registration(of: key, lease: "30s"), Successor.ownOverride(of: key)]
            case .register, .registerContested: [permanent]
            case .takeOut: [permanent, Successor.operatorOverride(of: key)]
            case .reportDown: [Successor.ownOverride(of: key)]
            case .takeContestedOut: [Successor.operatorOverride(of: key)]
            case .reportTheSame: [Successor.ownOverride(of: key, Successor.outOfService)]
            }
        for operation in operations {
            var batch = Batch()
            batch.inputs.append(.requested(World.operatorRequest, operation))
            step(host, batch)
        }
    }
}
