/// What an operator is shown of a node besides its instances, all from one moment.
package final class Inspection: Sendable {
    package let moment: Moment
    package let report: NodeReport
    /// The timestamp of the env's catalog. The instances that come with this are at least as new.
    package let catalogLatest: Int64
    package let drains: [DrainEntry]
    /// The traffic orders: those that concern the inspected app, or else all.
    package let orders: TrafficListing
    /// The hostnames of the clients that wait for the inspected app.
    package let consumers: [[UInt8]]
    /// The instances of the inspected app that take traffic, with its schedule.
    package let app: AppView?
    /// The evidence against the instances of the inspected app that do not pass.
    package let health: [InstanceKey: Health]
    private let ring: EventRing

    init(
        at moment: Moment, report: NodeReport, catalogLatest: Int64, drains: [DrainEntry],
        orders: TrafficListing, events: EventRing, app: (view: AppView, consumers: [[UInt8]])?,
        health: [InstanceKey: Health]
    ) {
        (self.moment, self.report, self.catalogLatest) = (moment, report, catalogLatest)
        (self.drains, ring, self.health) = (drains, events, health)
        (self.app, consumers, self.orders) = (app?.view, app?.consumers ?? [], orders)
    }

    /// The latest `countMax` events that fit, the latest first.
    package func events(_ countMax: Int, where fits: (Event) -> Bool) -> [Event] {
        ring.latest(countMax, where: fits)
    }
}
