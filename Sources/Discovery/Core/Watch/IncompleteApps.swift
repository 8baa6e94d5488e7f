/// The apps of which a refilling node knows that it lacks instances. The node keeps no track of
/// which instances have returned.
struct IncompleteApps {
    /// Clients choose the names.
    private static let namesMax = 100_000
    private static let examplesMax = 5

    /// The store has left instances of these apps out, and the apps have none yet. Like the other
    /// sets, this one is never walked.
    private var leftOut: Set<UInt64> = []
    /// An unknown instance of these apps has sent a heartbeat.
    private var heard: Set<UInt64> = []
    /// The subjects of the unknown IDs in heartbeats. Only a registration shows the app of an ID.
    private var heardIDs: Set<UInt64> = []
    private var firstApps: [AppKey] = []

    var isEmpty: Bool { leftOut.isEmpty && heard.isEmpty }
    /// Whether the names of the apps lack one that the store had.
    var lacksApp: Bool { !leftOut.isEmpty }
    var examples: [AppKey] { firstApps.filter(contains) }

    func contains(_ app: AppKey) -> Bool {
        !isEmpty && (hasHeard(of: app) || leftOut.contains(Self.name(app)))
    }

    func hasHeard(of app: AppKey) -> Bool { heard.contains(Self.name(app)) }

    mutating func noteLeftOut(of app: AppKey) {
        noteExample(app)
        leftOut.insert(Self.name(app))
    }

    mutating func noteInstance(of app: AppKey) {
        if !leftOut.isEmpty { leftOut.remove(Self.name(app)) }
    }

    mutating func noteHeartbeat(of app: AppKey) {
        noteExample(app)
        if heard.count < Self.namesMax { heard.insert(Self.name(app)) }
    }

    mutating func noteHeartbeat(ofID subject: UInt64) {
        if heardIDs.count < Self.namesMax { heardIDs.insert(subject) }
    }

    mutating func noteRegistration(ofID subject: UInt64, in app: AppKey) {
        if heardIDs.contains(subject) { noteHeartbeat(of: app) }
    }

    private mutating func noteExample(_ app: AppKey) {
        if firstApps.count < Self.examplesMax, !contains(app) { firstApps.append(app) }
    }

    /// Clients of Eureka and DNS spell an app in another case than its providers.
    private static func name(_ app: AppKey) -> UInt64 {
        ByteHash.common.wide(app.packed.lowercased.span)
    }
}
