internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit

/// An instance as all of Consul's lists need it, decoded once.
final class ConsulInstance: InstancePart {
    /// With the weight that its client has sent. Nil if clients cannot be told where it is.
    let entry: ConsulEntry?
    /// Instances that an operator keeps out are in no list, and waiting ones only where Consul's
    /// own state makes them wait: some clients call critical instances.
    let isListed: Bool
    let isPassing: Bool
    let lowercaseTags: [String]
    let placeDigest: UInt64
    let byteCount: Int

    private init(_ instance: Instance) {
        let facts = InstanceFacts(instance)
        entry = ConsulEntry(instance, facts, weight: instance.sentWeight)
        isListed =
            entry != nil
            && instance.availability.causes.allSatisfy { cause in
                switch cause {
                case .client: ConsulChecks(of: instance).status == .waiting
                case .maintenance, .crash, .check, .machine: true
                case .drain, .evacuation, .split, .override, .superseded: false
                }
            }
        isPassing = entry?.isPassing == true
        let tags = instance.key.isOfNode ? facts.tags : entry?.service.tags ?? []
        lowercaseTags = tags.map { $0.lowercased() }
        placeDigest = instance.placeDigest
        let checkCount = entry.map { $0.checks.count + $0.machineChecks.count } ?? 0
        byteCount =
            1_000 + instance.byteCount + 200 * checkCount + 64 * (facts.metadata.count + tags.count)
    }

    static func of(_ instance: Instance, in parts: PartCache) -> ConsulInstance {
        parts.part(true, of: instance) { ConsulInstance(instance) }
    }

    /// By node and ID, as in Consul.
    func precedes(_ other: ConsulInstance) -> Bool {
        guard let one = order, let two = other.order else { return false }
        return one < two
    }

    private var order: (String, String, String)? {
        entry.map { ($0.node.name, $0.service.id, $0.zone) }
    }
}

/// What an instance adds to a list of one service.
struct ServiceItem: Equatable {
    /// What filters select from.
    struct Values: InstancePart {
        let all: [ConsulValue]
        let byteCount: Int
    }

    struct Bytes: InstancePart {
        /// In the order of `Values`.
        let all: [(bytes: [UInt8], digest: UInt64)]

        var byteCount: Int { all.reduce(0) { $0 + $1.bytes.capacity + 64 } }
    }

    let kind: ConsulList.Kind
    let weight: Int64
    /// Spring and kratos read the weight from `Meta`.
    var metaWeight: Int64?

    func values(of instance: Instance, _ decoded: ConsulInstance, in parts: PartCache) -> Values {
        parts.part(self, of: instance) {
            let all = values(of: instance, decoded)
            return Values(all: all, byteCount: all.reduce(0) { $0 + $1.byteCount })
        }
    }

    func bytes(of instance: Instance, _ decoded: ConsulInstance, in parts: PartCache) -> Bytes {
        parts.part(self, of: instance) {
            let encoded = values(of: instance, decoded).map(\.bytes)
            return Bytes(all: encoded.map { ($0, ByteHash.common.wide($0.span)) })
        }
    }

    private func values(of instance: Instance, _ decoded: ConsulInstance) -> [ConsulValue] {
        let weighted =
            weight == instance.sentWeight
            ? decoded.entry : ConsulEntry(instance, InstanceFacts(instance), weight: weight)
        guard var entry = weighted else { return [] }
        if let metaWeight {
            (entry.service.meta["weight"], entry.service.hasMeta) = ("\(metaWeight)", true)
        }
        if kind == .checks { return entry.checkValues }
        return [kind == .health ? entry.healthValue : entry.catalogValue]
    }
}
