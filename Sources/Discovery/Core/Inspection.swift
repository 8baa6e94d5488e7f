/// What an operator is shown of a node besides its instances, all from one moment.
package final class Inspection: Sendable {
    package let moment: Moment
    package let report: NodeReport
    /// The timestamp of the env's catalog. The instances that come with this are at least as new.
    package let catalogLatest: Int64
    package let drains: [DrainEntry]
    /// The hostnames of the clients that wait for the inspected app.
    package let consumers: [[UInt8]]
    /// The instances of the inspected app that take traffic, with its schedule.
    package let app: AppView?
    /// The evidence against the instances of the inspected app that do not pass.
    package let health: [InstanceKey: Health]
    private let ring: EventRing

    fileprivate init(of node: inout Node, env: [UInt8], app index: UInt32?, at now: Moment) {
        moment = now
        report = node.report(at: now)
        catalogLatest = node.catalogs.latest(of: env)
        drains = node.sharedDrains(at: now)
        ring = node.events
        if let index {
            health = node.health(in: index)
            consumers = node.watchers.consumers(of: index)
            app = node.view(index, nil, InstanceStatus.up.mask, nil, at: now, ageMax: .max)
        } else {
            (health, consumers, app) = ([:], [], nil)
        }
    }

    /// The latest `countMax` events that fit, the latest first.
    package func events(_ countMax: Int, where fits: (Event) -> Bool) -> [Event] {
        ring.latest(countMax, where: fits)
    }
}

extension Node {
    mutating func inspect(_ env: [UInt8], _ app: AppKey?, at now: Moment) -> Inspection {
        let index = app.flatMap { registry.findApplication($0.packed.span) }
        return Inspection(of: &self, env: env, app: index, at: now)
    }
}
