/// Something that has happened to an instance or to a traffic rule.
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
        /// A registration was refused. `text` says why.
        case refused
        /// `text` has the reason, and `origin` the node that has seen the failure.
        case critical
        /// The client of a crashed instance has sent a heartbeat again.
        case recovered
        /// States of checks, with `text` and `origin` as for `critical`.
        case warning
        case passing
        /// A traffic rule was given, was ended by an operator, or has ended by itself.
        case ruleSet
        case ruleCleared
        case ruleExpired
        /// Instances have come back, or have gone out again, because their app has become exempt
        /// from a rule, or has ceased to be. `text` is the name of the rule.
        case exempted
        case exemptionEnded

        package var isOfExemption: Bool { self == .exempted || self == .exemptionEnded }

        package var isOfRule: Bool {
            self == .ruleSet || self == .ruleCleared || self == .ruleExpired
        }

        /// Whether several nodes may each make the same change of this kind.
        var isMadeByMany: Bool {
            switch self {
            case .cancelled, .evicted, .drainEnded, .critical, .recovered, .warning, .passing,
                .ruleExpired, .exempted, .exemptionEnded:
                true
            case .registered, .moved, .changed, .drained, .undrained, .refused, .ruleSet,
                .ruleCleared:
                false
            }
        }
    }

    /// How many events a node remembers: some ten megabytes. Searching all of them takes about a
    /// millisecond.
    package static let countMax = 50_000

    package var kind: Kind
    /// The instance, or the four fields of a traffic rule's key. An exemption uses only the app.
    package var key: InstanceKey
    /// The version of the instance or of the rule.
    package var version: RecordVersion
    /// By the clock of the node that remembers the event.
    package var time: WallTime
    /// The node that the client has asked, as host:port; empty if that is not known. For an
    /// eviction: the node that got the last renewal. Only that node itself knows it.
    package var origin: [UInt8]
    /// At first known only at the node that the client has asked.
    package var author: ClientIdentity
    /// How long before the event the last heartbeat came. Only for evictions.
    package var age: TimeSpan
    /// The reason of a drain or of a refusal, or what has changed.
    package var text: [UInt8]

    package init(
        kind: Kind, key: InstanceKey, version: RecordVersion, time: WallTime, origin: [UInt8] = [],
        author: ClientIdentity = ClientIdentity(), age: TimeSpan = .zero, text: [UInt8] = []
    ) {
        self.kind = kind
        self.key = key
        self.version = version
        self.time = time
        self.origin = origin
        self.author = author
        self.age = age
        self.text = text
    }

    /// Tells events apart: all nodes of a cluster remember the same event.
    struct Identity: Hashable {
        let kind: Kind
        let key: InstanceKey
        let version: RecordVersion
    }

    /// A node that has missed a registration takes the next update for one.
    var identity: Identity {
        let isUpdate = kind == .moved || kind == .changed
        return Identity(kind: isUpdate ? .registered : kind, key: key, version: version)
    }

    /// Nil unless the event is about a traffic rule.
    package var subject: OperatorRule.Subject? {
        kind.isOfRule ? OperatorRule.Subject(key.trafficRule) : nil
    }

    /// Empty unless the event is about a traffic rule, or an exemption from one.
    package var ruleName: String {
        kind.isOfExemption ? String(decoding: text, as: UTF8.self) : subject?.name ?? ""
    }

    /// Nil for a traffic rule about many apps.
    package var app: AppKey? { kind.isOfRule ? subject?.app : key.app }

    /// Only the node that a client has asked knows the client. Some of the other nodes do not even
    /// know which node the client has asked.
    func saysMore(than other: Event) -> Bool { knownParts > other.knownParts }

    private var knownParts: Int {
        (author.protocolName.isEmpty ? 0 : 4) + (author.address.isEmpty ? 0 : 2)
            + (origin.isEmpty ? 0 : 1)
    }

    /// The text as peers and the store take it: without control characters, and cut to a field.
    package static func text(_ text: String) -> [UInt8] {
        let isPlain = text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
        if isPlain, text.utf8.count <= KeyField.bytesMax { return Array(text.utf8) }
        let ellipsis = text.utf8.count > KeyField.bytesMax ? Array("…".utf8) : []
        var bytes: [UInt8] = []
        for scalar in text.unicodeScalars {
            let shown = scalar.value < 0x20 || scalar.value == 0x7F ? "?" : scalar
            if bytes.count + shown.utf8.count + ellipsis.count > KeyField.bytesMax { break }
            bytes += shown.utf8
        }
        return bytes + ellipsis
    }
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
package struct EventReport: Sendable {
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
    /// Events up to this time may be missing. Nil if none was dropped or left out.
    package var cutUntil: WallTime?

    package struct Row: Sendable {
        package var instance: Instance
        /// The age of the last heartbeat.
        package var age: TimeSpan
        /// Whether the client should have renewed by now.
        package var isOverdue: Bool
        /// Whether the callers of some known zone send requests to the instance's zone.
        package var hasShare = true
        package var isPermanent = false
        /// host:port of the node that makes the checks of the instance.
        package var checker: String?
    }

    package static let rowsMax = 100
}
