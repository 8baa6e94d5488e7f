/// An operator's request to give a traffic order, or to end one.
package struct TrafficRequest: Sendable {
    /// The zone of a machine may be empty: the one zone that has the machine is meant then.
    package var subject: TrafficOrder.Subject
    package var order: TrafficOrder
    /// Only the effect is wanted.
    package var isDryRun: Bool
    /// Whether zones and machines may be named that the node does not know.
    package var isForced: Bool

    package init(
        _ subject: TrafficOrder.Subject, _ order: TrafficOrder, isDryRun: Bool = false,
        isForced: Bool = false
    ) {
        (self.subject, self.order) = (subject, order)
        (self.isDryRun, self.isForced) = (isDryRun, isForced)
    }
}

/// What an order changes, by the instances of one node at about one moment.
package struct TrafficEffect: Sendable {
    package struct Caller: Equatable, Sendable {
        package let zone: [UInt8]
        /// In thousandths.
        package let before: [ZoneSchedule.Share]
        package let after: [ZoneSchedule.Share]
    }

    package struct App: Sendable {
        package let key: AppKey
        package let callers: [Caller]
    }

    package struct Spared: Equatable, Sendable {
        package let app: AppKey
        /// Whether an earlier evacuation has taken another zone of the app.
        package let isPartlyEvacuated: Bool
    }

    static let (appsMax, sparedMax) = (20, 1_000)

    /// The app of the order, or else the first apps whose shares change.
    package var apps: [App] = []
    package var changedCount = 0
    /// How many more instances are evacuated than before.
    package var evacuatedDifference = 0
    /// The first apps that the order spares.
    package var spared: [Spared] = []
    package var sparedCount = 0
}

/// The response to a `TrafficRequest`.
package struct TrafficReport: Sendable {
    package let entry: TrafficEntry
    package let effect: TrafficEffect
    package let isDryRun: Bool
    /// As in `DrainReport`.
    package var told: [String] = []
    package var untold: [String] = []
    package var isStored: Bool?
    /// The nodes whose consumers do not follow the order, because they are of another release.
    package var unable: [String] = []
    /// The name of the `ScheduleFormat`, if the order may give apps a schedule.
    package var shape: String?
}

/// An order as operators see it.
package struct TrafficEntry: Equatable, Sendable {
    package let subject: TrafficOrder.Subject
    package let order: TrafficOrder
    /// Wall nanoseconds.
    package let begin: Int64
    /// The instances that an evacuation keeps out, and the apps that it spares.
    package var evacuatedCount = 0
    package var sparedCount = 0

    package var end: Int64? {
        order.length == TrafficOrder.endless ? nil : begin.addingSaturated(order.length)
    }
}

/// The orders in force at one moment. Taking it copies nothing, and any thread may read it.
package struct TrafficListing: Sendable {
    /// By the key of an evacuation.
    typealias Counts = [InstanceKey: Int]

    enum Scope {
        case all(evacuated: Counts, spared: Counts)
        case app(AppKey, [ZoneGroup], spared: [InstanceKey])
    }

    let orders: TrafficOrders
    let scope: Scope
    let moment: Moment
    /// The zones in which the app spills over, or any app.
    package let spilling: [[UInt8]]

    /// Roughly how many things `entries` looks at.
    package var count: Int {
        guard case .app(_, let zones, _) = scope else { return orders.count }
        return zones.reduce(1) { $0 + $1.count / 100 }
    }

    /// Evacuations first.
    package var entries: [TrafficEntry] {
        switch scope {
        case .all(let evacuated, let spared): return entries(orders.all, evacuated, spared)
        case .app(let app, let zones, let spared):
            var evacuated = Counts()
            for member in zones.lazy.flatMap(\.members) {
                if let key = member.instance.evacuation { evacuated[key, default: 0] += 1 }
            }
            var held = Set(spared).union(evacuated.keys).compactMap { orders[$0] }
            held += orders.held(of: app).filter { $0.subject.kind == .rule }
            held += orders.spillOver(of: app).map { [$0] } ?? []
            return entries(held, evacuated, Dictionary(spared.map { ($0, 1) }) { $1 })
        }
    }

    private func entries(
        _ all: [TrafficOrders.Held], _ evacuated: Counts, _ spared: Counts
    ) -> [TrafficEntry] {
        let sorted = all.filter(\.isOn).sorted { one, other in
            let (isFirst, isOtherFirst) = (
                one.subject.evacuatedZone != nil, other.subject.evacuatedZone != nil
            )
            return isFirst != isOtherFirst
                ? isFirst : one.record.key.isListed(before: other.record.key)
        }
        return sorted.map { held in
            TrafficEntry(
                subject: held.subject, order: held.order,
                begin: moment.wall.subtractingSaturated(moment.instant - held.begin.instant),
                evacuatedCount: evacuated[held.record.key] ?? 0,
                sparedCount: spared[held.record.key] ?? 0)
        }
    }
}

/// The effect of traffic orders in numbers.
package struct TrafficFigures: Sendable {
    package let orders: [TrafficOrder.Subject.Kind: Int]
    package let evacuated: Int
    /// An app counts once for each evacuation that spares it.
    package let spared: Int
    /// By zone: how many apps spill over there.
    package let spilling: [[UInt8]: Int]
}
