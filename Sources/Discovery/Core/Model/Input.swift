/// Names one request that waits for its answer. Core never looks inside.
package struct RequestID: Hashable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// The sender of a write: decides whether it gets a new version, and which nodes are told.
package enum Sender: Sendable {
    /// A client. Its write always takes effect.
    case client
    /// A node of this zone (`replication=true`).
    case ownZone
    /// A node of another zone (`from_zone=true`, `replication=false`).
    case otherZone

    package var isClient: Bool { self == .client }
}

/// The inputs of one step of a node, in order, with the bytes that they refer to.
///
/// The keys of renewals, fetches and polls lie in one shared array, which saves an allocation for
/// each. The batch is filled during a loop turn, and its memory is used again in the next.
package struct Batch: Sendable {
    /// Packed keys and zone names, addressed by the `ByteRange`s of the inputs.
    package var bytes: [UInt8] = []
    /// The applications that a `Poll` or `FetchMany` asks for, from `first` on.
    package var askedApps: [AskedApp] = []
    package var inputs: [Input] = []
    /// For inputs that wait in a `Backlog`: objects that the node keeps until the work is done or
    /// dropped. The owner of the node limits the waiting work by them.
    package var places: [RequestID: any Sendable] = [:]

    package init() {}

    package mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
        askedApps.removeAll(keepingCapacity: true)
        inputs.removeAll(keepingCapacity: true)
        if !places.isEmpty { places.removeAll() }
    }
}

package enum Input: Sendable {
    case registered(RequestID, Registration)
    case renewed(RequestID, Renewal)
    case cancelled(RequestID, Cancellation)
    case set(RequestID, SetRequest)
    case fetched(RequestID, Fetch)
    case fetchedMany(RequestID, FetchMany)
    case fetchedAll(RequestID)
    case polled(RequestID, Poll)
    case balanced(RequestID, Balance)
    case askedForNodes(RequestID, ofAllZones: Bool = false)
    case drained(RequestID, DrainRequest)
    case askedForDrains(RequestID)
    /// What do all nodes remember of an application or an instance?
    case askedWhy(RequestID, EventQuery)
    /// The client hung up before it was answered. The request needs no answer.
    case clientLeft(RequestID)
    /// The time `nextDeadline` has come.
    case ticked
    /// A message from another node of this project. Go nodes never send one.
    case exchanged(RequestID, Exchange, ExchangeVersion = .v1)
    /// The outcome of an `Effect.call`. The number is the `id` of the call.
    case peerReplied(UInt64, PeerReply)
    /// The node at this host:port has closed an idle connection, so it may have stopped.
    case peerHungUp(String)
    /// The operator has changed these schedules. Before `started`: all schedules at the start.
    case scheduled([Scheduled])
    /// The settings were read again. The node takes those that can change while it runs.
    /// Indirect, so that the other inputs stay small.
    indirect case reconfigured(NodeSettings)
    /// What the node's store holds; nil if that is nothing. Before `started`, unless the store
    /// could not be read then. In that case it writes nothing until it has sent this.
    case restored(Transaction?)
    /// The store has synced the last `Effect.save`. `isEmpty`: it had to begin with a new file.
    /// `pause`: how long it would like to rest, nanoseconds.
    case saved(isEmpty: Bool, pause: Int64 = 0)
    /// The node starts. It fetches from the other nodes what they hold, until `Effect.joined`.
    case started
    /// The node listens, and is reached at this host:port. It announces itself to the other nodes.
    /// `secure`: where it is reached over TLS.
    case announced(address: String, secure: String? = nil)
    /// The node is about to stop: it leaves the cluster, and polls are answered instead of held.
    case stopping
}

extension Input {
    /// The address of the client, if the input is a client's write.
    var author: [UInt8] {
        switch self {
        case .registered(_, let registration): registration.author
        case .cancelled(_, let cancellation): cancellation.author
        case .drained(_, let request): request.author
        default: []
        }
    }

    /// Whether a step applies this input after all writes of its turn, so that the answer has them.
    /// `clientLeft` is among these inputs, so that it stays behind the poll that it ends.
    var comesAfterWrites: Bool {
        switch self {
        case .fetched, .fetchedMany, .balanced, .polled, .askedForDrains, .clientLeft: true
        default: false
        }
    }
}

package struct Registration: Sendable {
    package var key: InstanceKey
    package var content: InstanceContent
    package var status: InstanceStatus
    package var sender: Sender
    /// The version that a relaying node gives; 0 if it gives none. Ignored if a client writes.
    package var version: Int64
    /// The address of the client; empty if another node tells.
    package var author: [UInt8] = []

    package init(
        key: InstanceKey, content: InstanceContent, status: InstanceStatus,
        sender: Sender = .client,
        version: Int64 = 0
    ) {
        self.key = key
        self.content = content
        self.status = status
        self.sender = sender
        self.version = version
    }
}

package struct Renewal: Sendable {
    /// A packed instance key in `Batch.bytes`.
    package var key: ByteRange
    package var sender: Sender
    /// The version that the relaying node holds. Ignored if a client renews.
    package var version: Int64

    package init(key: ByteRange, sender: Sender = .client, version: Int64 = 0) {
        self.key = key
        self.sender = sender
        self.version = version
    }
}

package struct Cancellation: Sendable {
    /// A packed instance key in `Batch.bytes`.
    package var key: ByteRange
    package var sender: Sender
    /// The version of the cancel; 0 if the relaying node gives none. Then the cancel removes
    /// whatever version is stored.
    package var version: Int64
    /// The address of the client; empty if another node tells.
    package var author: [UInt8] = []

    package init(key: ByteRange, sender: Sender = .client, version: Int64 = 0) {
        self.key = key
        self.sender = sender
        self.version = version
    }
}

/// A `set`: new status, new metadata, or both, for hosts of one application in one zone.
package struct SetRequest: Sendable {
    package enum Metadata: Equatable, Sendable {
        case unchanged
        /// Each entry is added, or replaces the one with the same key.
        case merged([InstanceContent.Entry])
        /// The client sent `null`: all metadata is removed.
        case cleared
    }

    package struct Change: Equatable, Sendable {
        package var key: InstanceKey
        package var status: InstanceStatus?
        package var metadata: Metadata

        package init(
            key: InstanceKey, status: InstanceStatus? = nil, metadata: Metadata = .unchanged
        ) {
            self.key = key
            self.status = status
            self.metadata = metadata
        }
    }

    package var changes: [Change]
    package var sender: Sender
    /// The version a relaying node gives the change (`set_timestamp`); 0 if none.
    package var version: Int64
    /// The address of the client; empty if another node tells.
    package var author: [UInt8] = []

    package init(changes: [Change], sender: Sender = .client, version: Int64 = 0) {
        self.changes = changes
        self.sender = sender
        self.version = version
    }
}

/// The part of an application that a request asks for. An empty `zone` means all zones.
package struct Fetch: Sendable {
    /// A packed application key in `Batch.bytes`.
    package var app: ByteRange
    /// A zone name in `Batch.bytes`.
    package var zone: ByteRange
    /// Bits of `InstanceStatus.mask`; at least one.
    package var statuses: UInt8

    package init(app: ByteRange, zone: ByteRange, statuses: UInt8) {
        self.app = app
        self.zone = zone
        self.statuses = statuses
    }
}

/// Asks which instances of an application a caller in `zone` is to use.
package struct Balance: Sendable {
    /// A packed application key in `Batch.bytes`.
    package var app: ByteRange
    /// A zone name in `Batch.bytes`.
    package var zone: ByteRange

    package init(app: ByteRange, zone: ByteRange) {
        self.app = app
        self.zone = zone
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

package struct FetchMany: Sendable {
    /// The index of the first application in `Batch.askedApps`. `latest` is ignored there.
    package var first: Int
    package var count: Int
    package var zone: ByteRange
    package var statuses: UInt8

    package init(first: Int, count: Int, zone: ByteRange, statuses: UInt8) {
        self.first = first
        self.count = count
        self.zone = zone
        self.statuses = statuses
    }
}

/// One of the applications that a fetchs or a polls asks for.
package struct AskedApp: Sendable {
    /// A packed application key in `Batch.bytes`.
    package var app: ByteRange
    /// The `latest_timestamp` the client has, 0 if it has nothing.
    package var latest: Int64

    package init(app: ByteRange, latest: Int64) {
        self.app = app
        self.latest = latest
    }
}

package struct Poll: Sendable {
    /// The index of the first application in `Batch.askedApps`.
    package var first: Int
    package var count: Int
    package var zone: ByteRange
    /// The hostname that the client gives, in `Batch.bytes`. It only tells operators who asks.
    package var consumer = ByteRange.empty
    /// How long the poll may be held, nanoseconds.
    package var hold: Int64
    /// Whether this is a `poll` instead of a `polls`: it asks for one application, and its answer
    /// has another shape.
    package var isSingle: Bool
    /// Whether an answer must hold all applications asked for that exist, changed or not. Clients
    /// that send a list as one comma-joined value need this: they replace all they know.
    package var wantsAll: Bool

    package init(
        first: Int, count: Int, zone: ByteRange, hold: Int64, isSingle: Bool = false,
        wantsAll: Bool = false
    ) {
        self.first = first
        self.count = count
        self.zone = zone
        self.hold = hold
        self.isSingle = isSingle
        self.wantsAll = wantsAll
    }
}
