/// A query that turns the names of a foreign protocol into a key. It changes no record, and
/// never waits.
package enum Lookup: Sendable {
    /// The first of these apps that has instances, in this spelling or else in another case.
    case app([AppKey])
    /// The same for one app, with its instances.
    case instances(of: AppKey)
    /// The instance with this hostname, in whatever zone. `zone`: where a new one would like to be.
    /// Unless `isExact`, the instances with the hostname as their alias count if there is none.
    case host(AppKey, hostname: [UInt8], zone: String? = nil, isExact: Bool = false)
    case id(IDQuery)
    /// The services and the records of a `MachineRecords`, in all zones.
    case machine([UInt8], env: [UInt8])
    /// Only what holds for the node: its zones, and whether it is ready.
    case node
}

/// Asks which instance a machine means by one of its `ExternalIDs`. `Registry+IDs.swift` has the
/// rule.
package struct IDQuery: Sendable {
    package enum Purpose: Equatable, Sendable {
        /// The machine gives the ID to a service at this address.
        case register(address: [UInt8])
        case heartbeat
        /// The machine removes a service or one of its checks.
        case deregister
        case other
    }

    /// Which services of other machines an ID means, if the caller's has none.
    package enum Reach: String, CaseIterable, Sendable {
        case machine
        /// The only one with the ID, if it is dead. Any request but a deregistration also reaches a
        /// living service that has registered through a proxy.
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

package struct LookupResult: Sendable {
    package var app: AppKey?
    package var instance: Instance?
    /// For apps of which none was found: whether another app's name ends with a dot and the first.
    package var isSuffix = false
    /// For apps of which none was found: the last one that the caller may use.
    package var lastAdmitted: AppKey?
    /// For an app, if several differ only in case: all of them.
    package var spellings: [AppKey] = []
    /// Several instances fit equally well. `instance` is nil then.
    package var isAmbiguous = false
    /// For a registration: the machine's services with the ID that it has given up.
    package var replaced: [Instance] = []
    /// For a registration in a zone where the machine has no such service: what it has in others.
    package var elsewhere: [Instance] = []
    /// Whether the machine has further services with the ID in the node's zone.
    package var hasSiblings = false
    /// For a hostname that was not found: its keys in all zones. The first is the one to register:
    /// the key for which an operator action holds, or else the key in the wanted zone, or else in
    /// the node's zone.
    package var absentKeys: [InstanceKey] = []
    /// For a heartbeat of nobody in particular: the machine's services with the ID in other apps.
    package var namesakes: [Instance] = []
    /// For a machine: the host by which instances name it, and those instances.
    package var machine: [UInt8] = []
    package var instances: [Instance] = []
    /// For a machine or the node: the zones that have nodes.
    package var zones: [String] = []
    /// Whether the caller may write `instance`.
    package var isWritable = true
    /// The apps that the caller may write, each a name or a prefix with a star behind it.
    package var scopes: [[UInt8]] = [IDTombstone.everyApp]
    /// False while the node may lack instances, so that finding none means nothing.
    package var isComplete = true
    /// Whether a node that this one cannot reach may know more.
    package var hasUnreachablePeer = false
    /// Whether the node withholds the app that it has not found, or for an ID the catalog.
    package var isWithheld = false
    package var wall = WallTime(0)

    package init() {}
}
