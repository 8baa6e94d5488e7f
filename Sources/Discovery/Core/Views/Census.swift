/// How many instances and applications there are by env and zone, for metrics. Updated by each
/// write.
package struct Census: Sendable {
    package struct Place: Hashable, Sendable {
        package let env: [UInt8]
        package let zone: [UInt8]

        init(of key: InstanceKey) {
            (env, zone) = (key.packed.copy(key.env), key.packed.copy(key.zone))
        }
    }

    package struct Count: Equatable, Sendable {
        package var up = 0
        package var waiting = 0
        /// Applications with an instance there, whatever its status.
        package var apps = 0
        /// Instances that have got their env and zone from a node: those of Consul and Eureka.
        var placed = 0

        /// Returns whether nothing is left.
        fileprivate mutating func add(_ difference: Int, _ status: InstanceStatus, apps: Int)
            -> Bool
        {
            switch status {
            case .up: up += difference
            case .waiting: waiting += difference
            }
            self.apps += apps
            return self == Count()
        }
    }

    /// A zone or an env that nodes have given to instances, and that no node has any more.
    package struct Stranded: Equatable, Sendable {
        package enum Kind: String, Sendable { case zone, env }

        package let kind: Kind
        package let name: String
    }

    /// Without an order; sort before showing.
    package private(set) var counts: [Place: Count] = [:]
    /// Instances of applications that came to a new place while `counts` was full.
    package private(set) var overflow = 0
    /// Clients choose the names, and a write copies all counts while /metrics reads them.
    static let placesMax = 10_000

    func hasRoom(for key: InstanceKey) -> Bool {
        counts.count < Self.placesMax || counts[Place(of: key)] != nil
    }

    /// `apps`: 1 if the instance is the first one of its application in its zone, -1 if it was the
    /// last one.
    mutating func count(
        _ instance: Instance, of group: ZoneGroup, by difference: Int, apps: Int = 0
    ) {
        guard group.isInCensus else {
            overflow += difference
            return
        }
        let place = Place(of: instance.key)
        if instance.isPlacedByNode { counts[place, default: Count()].placed += difference }
        let isEmpty = counts[place, default: Count()].add(difference, instance.status, apps: apps)
        if isEmpty { counts[place] = nil }
    }

    func placedCount(inEnv env: String) -> Int {
        counts.reduce(0) { $0 + ($1.key.env.elementsEqual(env.utf8) ? $1.value.placed : 0) }
    }

    /// Any env may be a namespace of Consul, so only the node's former env counts.
    func stranded(nodeZones: [String], formerEnv: String?) -> [Stranded] {
        let zones = counts.filter { $0.value.placed > 0 }.keys.map {
            String(decoding: $0.zone, as: UTF8.self)
        }
        var found = Set(zones).subtracting(nodeZones).sorted().map {
            Stranded(kind: .zone, name: $0)
        }
        if let formerEnv, placedCount(inEnv: formerEnv) > 0 {
            found.append(Stranded(kind: .env, name: formerEnv))
        }
        return found
    }
}

extension Instance {
    /// The metadata key that every instance of Eureka has.
    package static let eurekaKey = "discovery.eureka"

    var isPlacedByNode: Bool {
        content.hasReservedKey && !key.isOfMachine
            && (content.value(for: ExternalIDs.hostsKey) != nil
                || content.value(for: Self.eurekaKey) != nil)
    }
}
