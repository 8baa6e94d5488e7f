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

    /// Without an order; sort before showing.
    package private(set) var counts: [Place: Count] = [:]
    /// Instances of applications that came to a new place while `counts` was full.
    package private(set) var unlisted = 0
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
        guard group.isListed else {
            unlisted += difference
            return
        }
        let place = Place(of: instance.key)
        let isEmpty = counts[place, default: Count()].add(difference, instance.status, apps: apps)
        if isEmpty { counts[place] = nil }
    }
}
