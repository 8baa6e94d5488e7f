/// Asks which instance a machine means by one of its `ExternalIDs`. `ServiceIDSearch` has the
/// rule.
package struct IDQuery: Sendable {
    package enum Purpose: Equatable, Sendable {
        /// The machine gives the ID to a service at this address.
        case register(address: [UInt8])
        case heartbeat
        case deregister
        /// The machine sets or ends a maintenance, or adds a check.
        case update
        case removeCheck
        /// A read.
        case other
    }

    /// Which services of other machines an ID means, if the caller's has none.
    package enum Reach: String, CaseIterable, Sendable {
        case machine
        /// A deregistration reaches the only service with the ID if that is dead. A heartbeat
        /// reaches it if it has registered through a proxy, and a read in both cases.
        case guarded
        /// The only one with the ID.
        case any
    }

    /// Whether one address is one machine in all zones.
    package enum Addresses: String, CaseIterable, Sendable {
        case unique
        /// Each zone has its own services, and one of another zone counts only where there is none.
        case unknown
        case overlapping
    }

    package let env: [UInt8]
    package let id: [UInt8]
    /// The caller's address.
    package let machine: [UInt8]
    package let purpose: Purpose
    /// The caller's zone; nil: that of the node.
    package var zone: [UInt8]?
    package var reach = Reach.guarded
    package var addresses = Addresses.unknown

    package init(env: [UInt8], id: [UInt8], machine: [UInt8], purpose: Purpose) {
        (self.env, self.id, self.machine, self.purpose) = (env, id, machine, purpose)
    }
}
