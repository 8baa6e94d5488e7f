package import DiscoveryCore

/// What a key names: an instance, or a record beside it. The numbers are on the wire and on disk.
package enum KeyKind: UInt64, CaseIterable, Sendable {
    case instance = 0
    case drain = 1

    package init(of key: InstanceKey) { self = key.isDrain ? .drain : .instance }

    func key(beside instance: InstanceKey) -> InstanceKey {
        switch self {
        case .instance: instance
        case .drain: instance.drain
        }
    }
}
