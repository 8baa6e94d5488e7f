/// What the dashboard shows of a node besides the `EnvView`, all from one moment.
package struct Inspection: Sendable {
    package let moment: Moment
    package var facts: NodeFacts
    /// The timestamp of the env's catalog. The instances that come with this are at least as new.
    package let catalogLatest: Int64
    package let drains: [DrainEntry]
    /// The traffic rules: those that concern the inspected app, or else all.
    package let rules: TrafficListing
    /// The instances of the inspected app that take traffic, with its schedule.
    package let app: AppView?
    package let inspected: InspectedApp?
    /// For each instance of `inspected`.
    package let heartbeatAges: [TimeSpan]
    /// The addresses of the nodes whose events may be missing.
    package let unheard: [String]
    let ring: EventRing
    /// Nil for an operator.
    package var viewer: Viewer?

    /// What a caller may see who is no operator.
    package struct Viewer: Sendable {
        /// The envs in which the caller may read some apps. Nil if it may read every app.
        package let envs: Set<[UInt8]>?
        /// Whether the caller may learn who has acted on an app.
        package let seesAuthors: @Sendable (AppKey) -> Bool
        /// The part of an event that the caller may see; nil if there is none.
        let redact: @Sendable (Event) -> Event?

        package init(
            envs: Set<[UInt8]>?, seesAuthors: @escaping @Sendable (AppKey) -> Bool,
            redact: @escaping @Sendable (Event) -> Event?
        ) {
            (self.envs, self.seesAuthors, self.redact) = (envs, seesAuthors, redact)
        }
    }

    /// Whether the caller may see what covers all apps, such as the node's totals.
    package var showsAllApps: Bool { viewer?.envs == nil }

    /// The latest `countMax` events that fit, the latest first. The filter names the inspected app,
    /// or none. `fits` gets the redacted event, so a search reveals no more than the page.
    package func events(_ countMax: Int, _ filter: EventFilter, where fits: (Event) -> Bool)
        -> [Event]
    {
        var matcher = EventMatcher(filter, groups: app?.zones.map(\.group) ?? [])
        let redact: (Event) -> Event? = viewer?.redact ?? { $0 }
        return ring.latest(countMax) { matcher.matches($0) && redact($0).map(fits) == true }
            .compactMap(redact)
    }
}
