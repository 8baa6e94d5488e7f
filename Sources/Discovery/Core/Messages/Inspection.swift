/// What an operator is shown of a node besides the `EnvView`, all from one moment.
package struct Inspection: Sendable {
    package let moment: Moment
    package let facts: NodeFacts
    /// The timestamp of the env's catalog. The instances that come with this are at least as new.
    package let catalogLatest: Int64
    package let drains: [DrainEntry]
    /// The traffic rules: those that concern the inspected app, or else all.
    package let orders: TrafficListing
    /// Only for a request that lists apps.
    package let census: AppCensus?
    /// The instances of the inspected app that take traffic, with its schedule.
    package let app: AppView?
    package let inspected: InspectedApp?
    /// For each instance of `inspected`.
    package let heartbeatAges: [TimeSpan]
    /// The addresses of the nodes whose events may be missing.
    package let unheard: [String]
    let ring: EventRing

    /// The latest `countMax` events that fit, the latest first. The filter names the inspected app,
    /// or none.
    package func events(_ countMax: Int, _ filter: EventFilter, where fits: (Event) -> Bool)
        -> [Event]
    {
        var matcher = EventMatcher(filter, groups: app?.zones.map(\.group) ?? [])
        return ring.latest(countMax) { matcher.matches($0) && fits($0) }
    }
}
