/// What an app's schedule was last derived from.
final class SteeredApp: Sendable {
    let zones: [ZoneWeight]
    /// Sorted.
    let spilling: [[UInt8]]

    init(_ steering: Steering, _ zones: [ZoneWeight]) {
        self.zones = zones
        let kept = steering.keptParts(of: zones)
        spilling = zones.map(\.name).filter { kept[$0] != nil }
    }
}

/// Operators' files and orders, and what they do to the apps of a registry.
struct Traffic {
    var format = ScheduleFormat()
    /// Also of apps that do not exist.
    var files: [AppKey: ZoneSchedule] = [:]
    var orders = TrafficOrders()
    /// By zone: how many apps spill over there.
    private(set) var spillingCounts: [[UInt8]: Int] = [:]
    /// By evacuation: how many instances it keeps out, and how many apps it spares.
    private(set) var evacuatedCounts: [InstanceKey: Int] = [:]
    private(set) var sparedCounts: [InstanceKey: Int] = [:]
    /// The instances that count for no traffic decision.
    private(set) var unhealthyCounts: [Liveness: Int] = [:]

    /// Whether an evacuation is in force, or still keeps instances out after its end.
    @inline(__always)
    var isEvacuating: Bool { !orders.evacuations.isEmpty || !evacuatedCounts.isEmpty }

    /// Nil if the app has no schedule, or shows its file as it is.
    func steering(of app: AppKey, hasWeightlessZone: Bool) -> Steering? {
        var steering = Steering(file: files.isEmpty ? nil : files[app])
        for held in orders.held(of: app) where held.isOn {
            guard case .rule(_, let caller) = held.subject else { continue }
            steering.rules.append(ZoneSchedule.Rule(caller: caller, shares: held.order.shares))
        }
        steering.spillOver = orders.spillOver(of: app)?.order.percent ?? 0
        if !steering.rules.isEmpty || steering.spillOver > 0 { return steering }
        let isWhole = format.showsFilesWhole && orders.evacuations.isEmpty && !hasWeightlessZone
        return steering.file == nil || isWhole ? nil : steering
    }

    /// Called when a file or an order has changed. Returns whether the app shows another schedule.
    mutating func steer(_ app: inout App) -> Bool {
        if orders.isEmpty, files.isEmpty, app.schedule == nil, app.steered == nil { return false }
        let steering = steering(of: app.key, hasWeightlessZone: app.hasWeightlessZone)
        app.weighsZones = steering?.spillOver ?? 0 > 0
        if let steering { return show(steering, in: &app) }
        replace(&app.steered, with: nil)
        return exchange(&app.schedule, with: files[app.key]) != app.schedule
    }

    /// The same when the instances have changed. Costs nothing for an app without a schedule.
    @inline(__always)
    mutating func follow(_ app: inout App) -> Bool {
        guard let steered = app.steered else {
            return app.schedule != nil && app.hasWeightlessZone && steer(&app)
        }
        return app.zoneWeights != steered.zones && steer(&app)
    }

    private mutating func show(_ steering: Steering, in app: inout App) -> Bool {
        let zones = app.zoneWeights
        replace(&app.steered, with: SteeredApp(steering, zones))
        return exchange(&app.schedule, with: steering.schedule(for: zones, format)) != app.schedule
    }

    private mutating func replace(_ steered: inout SteeredApp?, with new: SteeredApp?) {
        for zone in steered?.spilling ?? [] { spillingCounts.add(-1, to: zone) }
        for zone in new?.spilling ?? [] { spillingCounts.add(1, to: zone) }
        steered = new
    }

    mutating func spare(_ app: inout App, from orders: [InstanceKey]) {
        for key in exchange(&app.spared, with: orders) { sparedCounts.add(-1, to: key) }
        for key in orders { sparedCounts.add(1, to: key) }
    }

    @inline(__always)
    mutating func count(_ instance: Instance, by difference: Int) {
        if let key = instance.evacuation { evacuatedCounts.add(difference, to: key) }
        if instance.liveness != .healthy { unhealthyCounts.add(difference, to: instance.liveness) }
    }
}

extension Registry {
    /// `key`: nil for all orders.
    func trafficListing(of key: AppKey?, at moment: Moment) -> TrafficListing {
        let app = key.flatMap { findApp($0.packed.span) }.map { apps[Int($0)] }
        let scope: TrafficListing.Scope =
            key.map { .app($0, app?.zones ?? [], spared: app?.spared ?? []) }
            ?? .all(evacuated: traffic.evacuatedCounts, spared: traffic.sparedCounts)
        let spilling =
            key == nil
            ? traffic.spillingCounts.keys.sorted { $0.precedes($1) } : app?.steered?.spilling ?? []
        return TrafficListing(
            orders: traffic.orders, scope: scope, moment: moment, spilling: spilling)
    }

    var trafficFigures: TrafficFigures {
        TrafficFigures(
            orders: traffic.orders.countsInForce,
            evacuated: traffic.evacuatedCounts.values.reduce(0, +),
            spared: traffic.sparedCounts.values.reduce(0, +), spilling: traffic.spillingCounts)
    }

    /// The evacuation that keeps an instance of this app out.
    @inline(__always)
    func evacuation(of key: InstanceKey, _ content: InstanceContent, in app: AppIndex)
        -> InstanceKey?
    {
        traffic.orders.evacuations.isEmpty
            ? nil
            : traffic.orders.evacuations.order(for: key, content, spared: apps[Int(app)].spared)
    }
}
