internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A subscription as the node sees it: one long poll after the other.
final class StreamWait {
    /// With its share of the exchange and of the tables that find it. The node counts its own.
    static let byteCount = 512

    let name: Subscription.Name
    /// Nil once the subscription has ended.
    var client: StreamClient?
    /// The encoder of the last query, which ACLs may have wrapped.
    var encoder: AnyEncoder?
    private var admission = Admission.granted
    private var known: Int64
    let target: Result<Subscription.Target, Rejection>
    private var basis: Basis
    /// How many queries in a row were refused for a limit.
    var overloadCount: Int32 = 0
    /// How many more pauses come before the next query.
    var pausesLeft: Int32 = 0
    /// The number of the ticket that the node, `LargeResponses` or `WaitingLists` has.
    var number: UInt32?

    /// Indirect, so that only a refused wait has the memory for a reason.
    private enum Admission {
        case granted
        indirect case refused(Rejection)
    }

    /// What `known` is the timestamp of.
    private enum Basis {
        case nothing
        /// The client's list from an earlier stream. The rules of a long poll keep older ones away.
        case earlierList
        /// The newest of several such lists, so an older list here may be news or not.
        case newestOfSeveral
        /// The list that this wait has delivered.
        case ownList
    }

    /// How long a node may lag behind the one that a client comes from; see the guarantees. Envoy
    /// waits three times as long for a list that it lacks.
    static let catchUpTime = 5 * TimeSpan.second

    init(_ subscription: Subscription, of client: StreamClient, isKnownShared: Bool) {
        (name, target, self.client) = (subscription.name, subscription.target, client)
        // A new stream gets every list again. The time tells an empty node to take none away.
        known = LatestTimestamp.justBefore(subscription.known)
        basis = known == 0 ? .nothing : isKnownShared ? .newestOfSeveral : .earlierList
    }

    /// Why the last query was refused.
    var rejection: Rejection? {
        get { if case .refused(let rejection) = admission { rejection } else { nil } }
        set { admission = newValue.map(Admission.refused) ?? .granted }
    }

    var isOfCatalog: Bool {
        if case .success((.catalog, _)) = target { true } else { false }
    }

    /// Any write makes a catalog later than the client's, also at a node that lacks some apps yet.
    var needsCatchUp: Bool { isOfCatalog && (basis == .earlierList || basis == .newestOfSeveral) }

    /// Whether the client cannot start without this response, and so should ask another node.
    var isEssential: Bool { isOfCatalog && basis == .nothing }

    func query(of watched: Watched, hold: TimeSpan, consumer: [UInt8], in batch: inout Batch)
        -> Query
    {
        switch watched {
        case .app(let app):
            var wait = Query.Wait(
                hold: basis == .newestOfSeveral ? min(hold, Self.catchUpTime) : hold,
                consumer: batch.store(consumer), options: [.emptyIsChange, .endsAtRestart])
            if basis == .ownList { wait.options.insert(.hasOwnList) }
            return Query(.apps(batch.store(apps: [(app, known)])), wait: wait)
        case .catalog:
            var query = watched.query(latest: known, hold: hold, in: &batch)
            query.needsAllInstances = basis != .ownList
            if basis == .ownList { query.wait?.options.insert(.hasOwnList) }
            return query
        }
    }

    /// Whether the client is to hear of the outcome. If the node has no instance of the app in any
    /// status, a list that may be older than the client's waits for a change or for a whole hold.
    func isNews(_ outcome: Outcome) -> Bool {
        switch outcome {
        case .apps(let views, _):
            guard let view = views.first else { return false }
            return basis != .newestOfSeveral || view.latest > known
                || view.zones.contains { !$0.blocks.isEmpty }
        case .catalog: return true
        default: return false
        }
    }

    func noteNoNews() {
        overloadCount = 0
        if basis == .newestOfSeveral { basis = .earlierList }
    }

    func noteDelivered(_ version: ListVersion?) {
        (known, basis, overloadCount) = (version?.latest ?? known, .ownList, 0)
    }
}
