/// How many instances and applications there are by env and zone, for metrics. Updated by each
/// write.
package struct Census: Sendable {
    package struct Place: Hashable, Sendable {
        package let env: [UInt8]
        package let zone: [UInt8]

        init(of key: InstanceKey) {
            env = Array(key.packed[key.env.range])
            zone = Array(key.packed[key.zone.range])
        }
    }

    package struct Count: Equatable, Sendable {
        package var up = 0
        package var waiting = 0
        /// Applications with an instance there, whatever its status.
        package var apps = 0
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
        var count = counts[place] ?? Count()
        switch instance.status {
        case .up: count.up += difference
        case .waiting: count.waiting += difference
        }
        count.apps += apps
        counts[place] = count == Count() ? nil : count
    }
}
