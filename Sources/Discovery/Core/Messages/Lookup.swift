/// A query that turns the names of a foreign protocol into a key. It changes no record, and
/// never waits.
package enum Lookup: Sendable {
    /// The first of these apps that has instances, in this spelling or else in another case. All
    /// are of one env, whose case counts unless `foldsEnv`.
    case app([AppKey], foldsEnv: Bool = false)
    /// The same for one app, with its instances.
    case instances(of: AppKey)
    /// The instance with this hostname, in whatever zone. `zone`: where a new one would like to be.
    /// Unless `isExact`, an alias or `HOSTNAME@ZONE` counts if there is no such instance.
    case host(AppKey, hostname: [UInt8], zone: String? = nil, isExact: Bool = false)
    case id(IDQuery)
    /// The services and the records of a `MachineRecords`, in all zones.
    case machine([UInt8], env: [UInt8])
    /// Only what holds for the node: its zones, and whether it is ready.
    case node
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
    /// The services with the same ID and address in other zones, if addresses may overlap: for an
    /// update, and for a registration in a zone where the machine has no such service.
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
