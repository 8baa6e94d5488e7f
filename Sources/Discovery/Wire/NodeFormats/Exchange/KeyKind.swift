package import DiscoveryCore

/// What a key names: an instance, a record beside it, or a rule. The numbers are on the wire and
/// on disk.
package enum KeyKind: UInt64, CaseIterable, Sendable {
    case instance = 0
    case drain = 1
    case trafficRule = 2

    package init(of key: InstanceKey) {
        self = key.isDrain ? .drain : key.isTrafficRule ? .trafficRule : .instance
    }

    func key(beside instance: InstanceKey) -> InstanceKey {
        switch self {
        case .instance: instance
        case .drain: instance.drain
        case .trafficRule: instance.trafficRule
        }
    }
}
