internal import DiscoveryCore

/// What one part of a source says about one instance.
protocol InstanceClaim {
    var isUp: Bool { get }

    /// `claims`: at least one.
    static func instance(of claims: [Self]) -> WantedInstance
    /// What the source decides of a registered instance. An operator's change to the rest stays.
    static func decidedPart(of held: WantedInstance) -> WantedInstance
    /// How the log names an instance that a node has refused.
    static func title(of key: ImportKey) -> String
}

/// What a source reads at once, such as an EndpointSlice or a service. A part replaces the
/// earlier part with its name.
struct SourcePart<Claim: InstanceClaim> {
    let name: String
    var members: [(key: ImportKey, member: Claim)] = []
    /// The instances whose removal the source has reported. Others are only missing.
    var removed: [ImportKey] = []
}

enum SourceNews {
    case nothing
    /// The source has responded, if only to say that nothing has changed.
    case heard
    /// Only a new list can tell whether something was missed.
    case needsList
}

/// Yields the instances that the registry is to have. A source never writes, and throws as soon as
/// it may have missed something.
protocol InstanceSource {
    associatedtype Claim: InstanceClaim
    typealias Part = SourcePart<Claim>

    /// Yields all parts, freshly read. `heldApps`: the apps that have instances of this source.
    mutating func list(heldApps: Set<String>, _ take: (Part) -> Void) throws(CommandFailure)
    /// Yields the parts that have changed since the list. Waits at most `time` for a change.
    mutating func follow(within time: TimeSpan, _ take: (Part) -> Void) throws(CommandFailure)
        -> SourceNews
    /// False for an app whose instances the source cannot see, so that their absence means nothing.
    /// A source that can lose its data covers no app while it lists nothing.
    func covers(_ app: String) -> Bool
    /// What is wrong with single records or with the flags. The log has each problem once.
    mutating func takeProblems() -> [String]
    /// Tells why instances stay that the source does not list.
    func explanation(ofKept count: Int) -> String
    /// What to do if another writer has the name of this source.
    var adviceOnConflicts: String { get }
}
