internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A subscription as the node sees it: one long poll after the other.
final class StreamWait {
    /// With its share of the exchange and of the tables that find it. The node counts its own.
    static let byteCount = 512

    let name: Subscription.Name
    let target: Result<Subscription.Target, Rejection>
    /// Nil once the subscription has ended.
    var client: StreamClient?
    /// The number of the ticket that the node or `LargeResponses` has.
    var number: UInt32?
    /// The encoder of that query, which ACLs may have wrapped.
    var encoder: AnyEncoder?
    /// Why the last query was refused.
    var rejection: Rejection?
    /// How many queries in a row were refused for a limit.
    var overloadCount = 0
    /// How many more pauses come before the next query.
    var pausesLeft = 0
    private var known: Int64
    /// Whether this is the first query, and `known` may be that of another app. With the app's own,
    /// the rules of a long poll keep an older list from the client.
    private var isResumed: Bool
    private var hasDelivered = false

    init(_ subscription: Subscription, of client: StreamClient, isKnownShared: Bool) {
        (name, target, self.client) = (subscription.name, subscription.target, client)
        // A new stream gets every list again. The low bits of a timestamp are a hash of the list,
        // so one less keeps the time, by which an empty node knows to take no list away.
        known = subscription.known > 1 ? subscription.known - 1 : 0
        isResumed = known > 0 && isKnownShared
    }

    func query(of watched: Watched, hold: Int64, consumer: [UInt8], in batch: inout Batch) -> Query
    {
        switch watched {
        case .app(let app):
            // The client's timestamp may be that of another app, and so later than this one's.
            let wait = Query.Wait(
                hold: isResumed ? 0 : hold, consumer: batch.store(consumer), options: .emptyIsChange
            )
            return Query(.apps(batch.store(apps: [(app, known)])), wait: wait)
        case .catalog:
            // A client takes its first catalog for complete, and may do better at another node.
            var query = watched.query(latest: known, hold: hold, in: &batch)
            query.isFilteredLater = !hasDelivered
            return query
        }
    }

    /// Whether the client is to hear of the outcome.
    ///
    /// The client may come from a node that knew more than this one. So an empty list that is older
    /// than its own waits for a change or for a whole hold, as it does for a long poll.
    func isNews(_ outcome: Outcome) -> Bool {
        let wasResumed = exchange(&isResumed, with: false)
        switch outcome {
        case .apps(let views, _):
            guard let view = views.first else { return false }
            return !wasResumed || view.instanceCount > 0 || view.latest > known
        case .catalog: return true
        default: return false
        }
    }

    func noteDelivered(_ version: ListVersion?) {
        (known, hasDelivered) = (version?.latest ?? known, true)
    }
}
