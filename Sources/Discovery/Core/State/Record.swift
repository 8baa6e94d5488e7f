/// What a node knows of one key: the instance itself, or that it was deregistered, or that it was
/// evicted; or the drain of an instance, or its crash report; or a traffic rule.
///
/// Records may arrive late, twice and in any order: `Node+Merge.swift` says why nodes converge.
package struct Record: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        /// Indirect, because a state has some 400 bytes and a dozen references, and a record is
        /// copied many times on its way to a peer or the store.
        indirect case instance(State)
        case cancelled
        /// The instance did not renew for a whole lease, as far as the sender knows.
        case evicted
        /// The key is an `InstanceKey.health`, and the version that of the instance.
        indirect case crash(CrashReport)
        /// The key is that of its `OperatorRule.Subject`.
        indirect case rule(OperatorRule)
    }

    /// What a client said about its instance, with the times that readers are shown.
    package struct State: Equatable, Sendable {
        package var content: InstanceContent
        package var status: InstanceStatus
        /// As in `Instance`.
        package var registered: WallTime
        package var upSince: WallTime
        /// As in `Instance`. In no digest; nil in a client's write, and in a store before 1.3.
        package var servingSince: WallTime?
        /// What bilibili nodes are told of a drained instance, with status 2. They are not told so
        /// of the last one that takes traffic: their clients would ask for the empty list without a
        /// pause. Nodes of this project are sent the drain itself.
        package var drainedContent: InstanceContent?
        /// For an instance with checks: where its registration came from (see `Source`), and the
        /// last result. Both are in no digest of an instance, and bilibili nodes drop them. The
        /// source is no metadata, so that no client can name one.
        package var source: [UInt8] = []
        package var health: Health?
        /// How long ago `health` was first reported.
        package var healthAge: TimeSpan = .zero
        package var timeoutReport: TimeoutReport?
        /// The open port and the crash report are in no digest of an instance.
        package var openPort: OpenPort?
        package var crash: CrashReport?
        package var amendment: Amendment?
        /// Nil if the record has come through a node that keeps none.
        package var actionVersions: ActionVersions?
        /// For an instance whose TTL checks are renewed one by one: how long ago each check was.
        /// `Record.age` is then the age of the last heartbeat for all of them.
        package var heartbeatAges: [TimeSpan] = []
        /// How long ago this node started or resumed, for an instance with a drain. bilibili nodes
        /// are told of the drain meanwhile, although the client may not have sent a heartbeat yet.
        package var listeningFor: TimeSpan?
        /// With `drainedContent`: how long ago its drain or evacuation began.
        package var withdrawnFor: TimeSpan?
        /// The headers of checks are taken only together with a source.
        package var checkHeaders: [CheckHeader] = []

        package init(
            content: InstanceContent, status: InstanceStatus, registered: WallTime,
            upSince: WallTime
        ) {
            self.content = content
            self.status = status
            self.registered = registered
            self.upSince = upSince
        }

        fileprivate var sizeEstimate: Int {
            content.packed.count + checkHeaders.byteCount + (openPort?.source.count ?? 0)
                + (health?.sizeEstimate ?? 0) + (timeoutReport?.health.sizeEstimate ?? 0)
                + (crash?.health.sizeEstimate ?? 0)
                + (amendment?.keys.reduce(12) { $0 + $1.count + 2 } ?? 0)
        }
    }

    package var key: InstanceKey
    /// The instance's `dirty_timestamp`, or the version of its deregistration.
    package var version: RecordVersion
    package var kind: Kind
    /// host:port of the node whose client made this version; empty if that is not known.
    package var origin: [UInt8]
    /// The age of the last renewal of an instance, of the deregistration, of the beginning of a
    /// drain, or of the crash report. A duration, because the clocks of two nodes differ. Negative
    /// if a bilibili node cannot tell, because its clock was set back.
    package var age: TimeSpan
    /// The `age` of a write that is no sign of life: any heartbeat is later.
    package static let noHeartbeat = TimeSpan.day
    /// Whether this is the deregistration of a permanent instance, which is remembered for longer.
    package var isLasting = false
    /// Whether `age` is only an estimate; see `RuleStart` and `LastHeartbeat.Source.presumed`.
    package var isAgeEstimated = false
    /// For an eviction in the store: the instance as it was last written.
    package var last: Last?

    /// Indirect, so that records stay small.
    package indirect enum Last: Equatable, Sendable {
        case instance(State)

        package var state: State {
            switch self {
            case .instance(let state): state
            }
        }
    }

    package init(
        key: InstanceKey, version: RecordVersion, kind: Kind, origin: [UInt8] = [],
        age: TimeSpan = .zero
    ) {
        self.key = key
        self.version = version
        self.kind = kind
        self.origin = origin
        self.age = age
    }

    /// The instance, if the record is one.
    package var state: State? {
        guard case .instance(let state) = kind else { return nil }
        return state
    }

    /// The age of the last heartbeat of any kind, for nodes that know only one kind.
    package var leastAge: TimeSpan {
        guard case .instance(let state) = kind else { return age }
        return state.heartbeatAges.reduce(age, min)
    }

    /// The version of the registration that the record rests on. A deregistration since then
    /// outweighs an update.
    var registerVersion: RecordVersion {
        min(version, state?.amendment?.registerVersion ?? version)
    }

    package var rule: OperatorRule? {
        guard case .rule(let rule) = kind else { return nil }
        return rule
    }

    package var drain: OperatorRule? { key.isDrain ? rule : nil }
    package var trafficRule: OperatorRule? { key.isDrain ? nil : rule }

    /// Roughly the bytes that the record takes in a message.
    var sizeEstimate: Int {
        key.packed.count + 48 + (state?.sizeEstimate ?? 0)
            + (last?.state.content.packed.count ?? 0) + (rule?.sizeEstimate ?? 0)
    }
}

extension Record {
    /// The digest that the record has on a node that holds it; 0 for the kinds without one.
    package var digest: UInt64 {
        let content: UInt64
        switch kind {
        case .instance(let state): content = Instance.hash(key, state.content, state.status)
        case .rule(let rule): content = ByteHash.join(key.digest, rule.digest(isDrain: key.isDrain))
        case .cancelled, .evicted, .crash: return 0
        }
        return ByteHash.join(content, UInt64(bitPattern: version.rawValue))
    }
}
