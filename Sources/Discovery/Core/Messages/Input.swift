/// Names one request that waits for its response. Core never looks inside.
package struct RequestID: Hashable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// The inputs of one step of a node, in order, with the bytes that they refer to.
///
/// The keys of renewals, fetches and polls lie in one shared array, which saves an allocation for
/// each. The batch is filled during a loop turn, and its memory is used again in the next.
package struct Batch: Sendable {
    /// Packed keys and zone names, addressed by the `ByteRange`s of the inputs.
    package var bytes: [UInt8] = []
    /// The apps of all queries, addressed by `Query.Scope.apps`.
    package var askedApps: [AskedApp] = []
    package var inputs: [Input] = []
    /// For inputs that wait in a `Backlog`: objects that the node keeps until the work is done or
    /// dropped. The owner of the node limits the waiting work by them.
    package var places: [RequestID: any Sendable] = [:]

    package init() {}

    /// The end of `bytes` and `askedApps`.
    package var mark: (bytes: Int, apps: Int) { (bytes.count, askedApps.count) }

    /// Takes back what was added for an operation that is refused.
    package mutating func rewind(to mark: (bytes: Int, apps: Int)) {
        bytes.removeLast(bytes.count - mark.bytes)
        askedApps.removeLast(askedApps.count - mark.apps)
    }

    package mutating func store(_ value: [UInt8]) -> ByteRange {
        defer { bytes += value }
        return ByteRange(start: bytes.count, count: value.count)
    }

    /// Stores the apps of a query, each with the timestamp that the client has of it.
    package mutating func store(apps: [(key: AppKey, latest: Int64)]) -> Range<Int> {
        for app in apps {
            askedApps.append(AskedApp(app: store(app.key.packed), latest: app.latest))
        }
        return askedApps.count - apps.count..<askedApps.count
    }

    func appKey(_ range: ByteRange) -> AppKey { AppKey(packed: bytes.copy(range)) }

    package mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
        askedApps.removeAll(keepingCapacity: true)
        inputs.removeAll(keepingCapacity: true)
        if !places.isEmpty { places.removeAll() }
    }
}

package enum Input: Sendable {
    /// Gets one `Effect.answer`, unless its client leaves first.
    case requested(RequestID, Operation)
    /// A heartbeat that needs no response.
    case heard(Renewal)
    /// A consumer has read these apps. Each consumer is reported about once a minute.
    indirect case read(ReadReport)
    /// The client hung up before its response. The request needs none now.
    case clientLeft(RequestID)
    /// The time `nextDeadline` has come.
    case ticked
    /// The outcome of an `Effect.call`. The number is the `id` of the call.
    indirect case peerReplied(UInt64, PeerReply)
    /// The node at this host:port has closed an idle connection, so it may have stopped.
    case peerHungUp(String)
    /// The connection of a `Channel` is closed. `byClient`: this node has not caused that.
    case channelClosed(UInt32, byClient: Bool)
    /// The results of an `Effect.probe`, in the order of its addresses.
    case probed(UInt64, [Probe.Result])
    /// Turns crash detection on, for the instances that send a heartbeat from now on.
    case probesAllowed(ProbeRule)
    /// The result of an `Effect.check`.
    case checked(UInt64, CheckRun.Result)
    /// How many more files the process could open. Runs of checks borrow some.
    case spareFiles(Int)
    /// Turns TCP and HTTP checks on. Before any instance is known.
    case checksAllowed(CheckRule)
    /// The operator has changed these schedules. Before `started`: all schedules at the start.
    case scheduled([Scheduled])
    /// A host name of the app leads to other addresses, which changes responses but no list.
    case addressesChanged(AppKey)
    /// The settings were read again. The node takes those that can change while it runs.
    indirect case reconfigured(NodeSettings)
    /// The store's last transaction, without rows. The node responds with `Effect.judged`.
    indirect case storeFound(Transaction)
    /// The store cannot be read or written, until the next `saved`.
    case storeFailed
    /// What the node's store holds; nil if that is nothing. Before `started`, unless the store
    /// could not be read then. In that case it writes nothing until it has sent this.
    /// A large store comes in parts; see `Transaction.isContinued`.
    indirect case restored(Transaction?)
    /// Whether the store lacks records that it once had. Such a node does not count as holding all
    /// of a peer's records.
    case storeLost(Bool)
    /// The store has synced the last `Effect.save`. `isEmpty`: it had to begin with a new file.
    /// `pause`: how long it would like to rest.
    case saved(isEmpty: Bool, pause: TimeSpan = .zero)
    /// The node starts. It fetches from the other nodes what they hold, until `Effect.joined`.
    case started
    /// The node listens, and is reached at this host:port. It announces itself to the other nodes.
    /// `secure`: where it is reached over TLS.
    case announced(address: String, secure: String? = nil)
    /// The node is about to stop: it leaves the cluster, and holds no more polls.
    case stopping
}

extension Input {
    /// Whether a step applies this input after all writes of its turn, so that the outcome has
    /// them. `clientLeft` is among these inputs, so that it stays behind the query that it ends.
    var comesAfterWrites: Bool {
        switch self {
        case .requested(_, .query), .requested(_, .drains), .requested(_, .inspect),
            .requested(_, .rules), .requested(_, .examine), .clientLeft:
            true
        default: false
        }
    }
}

/// The new schedule of one application. Nil: the schedule was removed.
package struct Scheduled: Sendable {
    package var app: AppKey
    package var schedule: ZoneSchedule?

    package init(app: AppKey, schedule: ZoneSchedule?) {
        self.app = app
        self.schedule = schedule
    }
}
