/// The states of an app's instances. All are 0 for an app that has lost its last instance.
package struct AppFigures: Sendable {
    package let app: AppKey
    package let states: StateCounts
    var isFailingOpen = false

    package func condition(hasConsumers: Bool) -> AppCondition {
        if isFailingOpen { return .failingOpen }
        if states.total == 0, !hasConsumers { return .empty }
        if states[.serving] == 0 { return .down }
        return states[.failing] + states[.unreachable] > 0 ? .degraded : .well
    }
}

/// Whether an app needs a person. The most urgent comes first.
package enum AppCondition: Comparable, Sendable {
    /// No instance is serving, although the app has instances or consumers.
    case down
    case failingOpen
    /// Some instances are failing or unreachable.
    case degraded
    /// The app has lost its last instance, and nobody reads it at this node.
    case empty
    case well

    package var name: String {
        switch self {
        case .down: "down"
        case .failingOpen: "failing_open"
        case .degraded: "degraded"
        case .empty: "empty"
        case .well: "well"
        }
    }
}

/// The apps that have lost their last instance within a day. Without them, an app that is down
/// would vanish from the metrics, and no alert could name it.
struct EmptiedApps {
    static let lifetime = TimeSpan.day
    static let countMax = 10_000

    /// The order of the keys differs from run to run.
    private var since: [AppKey: Instant] = [:]

    var count: Int { since.count }

    func contains(_ app: AppKey, at now: Instant) -> Bool {
        since[app].map { now - $0 < Self.lifetime } ?? false
    }

    func all(at now: Instant) -> [AppKey] {
        since.compactMap { now - $1 < Self.lifetime ? $0 : nil }
    }

    /// The limit is enforced for many apps at once, because that takes a pass over all of them.
    mutating func insert(_ app: AppKey, at now: Instant) {
        if MachineRecords.isRecord(app.packed.span) { return }
        since[app] = now
        guard since.count > Self.countMax + Self.countMax / 4 else { return }
        let (apps, old) = (all(at: now), exchange(&since, with: [:]))
        for index in PrefixQuota.choose(from: apps.map(\.path), room: Self.countMax) {
            since[apps[index]] = old[apps[index]]
        }
    }

    mutating func remove(_ app: AppKey) { if !since.isEmpty { since[app] = nil } }
}

extension AppKey {
    /// The env, a zero and the appid. Unlike `packed`, it begins alike for all apps of a team.
    package var path: [UInt8] { Array(packed[env.range] + [0] + packed[appid.range]) }
}
