/// Something that has happened to an instance, for operators who ask why it is there, or why not.
package struct Event: Equatable, Sendable {
    package enum Kind: UInt8, CaseIterable, Sendable {
        /// The instance is new.
        case registered = 1
        /// The client has registered the instance again, with other addresses. Perhaps two programs
        /// have the same hostname.
        case moved
        /// The client has changed something else.
        case changed
        case cancelled
        /// The lease ran out.
        case evicted
        case drained
        /// An operator has ended a drain early.
        case undrained
        /// The time of a drain was over.
        case drainEnded
        /// A register was refused. `text` says why.
        case refused
        /// `text` has the evidence, and `origin` the node that has seen it.
        case critical
        /// The client of a crashed instance was heard again.
        case recovered
        /// States of checks, with `text` and `origin` as for `critical`.
        case warning
        case passing

        /// Whether exchange version 1 and store format 1 have this kind.
        package var isInVersion1: Bool { rawValue <= Kind.refused.rawValue }
    }

    /// How many events a node remembers: some ten megabytes. Searching all of them takes half a
    /// millisecond.
    package static let countMax = 50_000

    package var kind: Kind
    /// The instance.
    package var key: InstanceKey
    /// The version of the instance or of the drain.
    package var version: RecordVersion
    /// By the clock of the node that remembers the event.
    package var time: WallTime
    /// The node that the client has asked, as host:port; empty if that is not known. For an
    /// eviction: the node that heard the last renewal. Only that node itself knows it.
    package var origin: [UInt8]
    /// The address of the client that asked. Known only at the node that it has asked.
    package var author: [UInt8]
    /// How long before the event the client was last heard of. Only for evictions.
    package var silence: TimeSpan
    /// The reason of a drain or of a refusal, or what has changed.
    package var text: [UInt8]

    package init(
        kind: Kind, key: InstanceKey, version: RecordVersion, time: WallTime, origin: [UInt8] = [],
        author: [UInt8] = [], silence: TimeSpan = .zero, text: [UInt8] = []
    ) {
        self.kind = kind
        self.key = key
        self.version = version
        self.time = time
        self.origin = origin
        self.author = author
        self.silence = silence
        self.text = text
    }

    /// Tells events apart: all nodes of a cluster remember the same event.
    struct Identity: Hashable {
        let kind: Kind
        let key: InstanceKey
        let version: RecordVersion
    }

    var identity: Identity { Identity(kind: kind, key: key, version: version) }
}

/// Asks for the latest events of one application.
package struct EventQuery: Equatable, Sendable {
    package var app: AppKey
    /// Empty: all instances.
    package var hostname: [UInt8]
    /// Only events after this time.
    package var since: WallTime

    package init(app: AppKey, hostname: [UInt8] = [], since: WallTime = .epoch) {
        self.app = app
        self.hostname = hostname
        self.since = since
    }
}

/// What all nodes remember.
package struct EventReport: Equatable, Sendable {
    /// The oldest first.
    package var events: [Event]
    /// Addresses of the nodes that did not respond.
    package var unheard: [String]
    /// The instances that are registered now and that the query is about, at most `rowsMax`.
    package var rows: [Row]
    /// Whether instances are kept although their leases are over.
    package var isSelfPreserving: Bool
    /// Whether unreachable instances of the app are listed.
    package var isFailingOpen = false

    package struct Row: Equatable, Sendable {
        package var key: InstanceKey
        package var status: InstanceStatus
        package var isDrained: Bool
        /// How long ago the client was last heard of.
        package var silence: TimeSpan
        /// Whether the client should have renewed by now.
        package var isOverdue: Bool
        /// Nil if the instance passes.
        package var health: Health?
        package var liveness = Liveness.healthy
        package var isPermanent = false
        package var isHidden = false
        /// host:port of the node that makes the checks of the instance.
        package var checker: String?
        package var orders = Orders()
        /// The record of its `MachineRecords` that keeps the instance out.
        package var machineRecord: InstanceKey?
        package var evacuation: OperatorRule.Subject?
    }

    package static let rowsMax = 100
}
