/// How many instances and applications there are by env and zone, for metrics. Updated by each
/// write.
package struct Census: Sendable {
    package struct Place: Hashable, Sendable {
        package let env: [UInt8]
        package let zone: [UInt8]
    }

    package struct Count: Equatable, Sendable {
        package var up = 0
        package var waiting = 0
        /// Applications with an instance there, whatever its status.
        package var apps = 0
    }

    /// Without an order; sort before showing.
    package private(set) var counts: [Place: Count] = [:]
    /// Instances in places that came when `counts` was full. While there are any, no place is
    /// added. So the instances of a place are either all in `counts`, or all here.
    package private(set) var unlisted = 0
    /// Clients choose the names, and a write copies all counts while /metrics reads them.
    static let placesMax = 10_000

    /// `apps`: 1 if the instance is the first one of its application in its zone, -1 if it was the
    /// last one.
    mutating func count(
        _ key: InstanceKey, _ status: InstanceStatus, by difference: Int, apps: Int = 0
    ) {
        let place = Place(
            env: Array(key.packed[key.env.range]), zone: Array(key.packed[key.zone.range]))
        let hasRoom = unlisted == 0 && counts.count < Self.placesMax
        guard var count = counts[place] ?? (hasRoom ? Count() : nil) else {
            unlisted += difference
            return
        }
        switch status {
        case .up: count.up += difference
        case .waiting: count.waiting += difference
        }
        count.apps += apps
        counts[place] = count == Count() ? nil : count
    }
}
