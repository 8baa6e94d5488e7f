/// A node's progress in taking its store back.
struct Restoration {
    /// Whether the node has merged a whole store.
    var hasLoaded = false
    /// How many instances it has taken.
    var instanceCount = 0
    /// The env that the node had before, until no instance is stranded there.
    var formerEnv: String?
    /// The cluster's name in the loaded store, if the node has another name now. Peers whose stores
    /// have that name are being renamed too.
    var formerName: String?
    /// See `Transaction.Label.unconfirmedSince`.
    var unconfirmedSince: WallTime?
    /// See `Input.storeLost`.
    var isStoreLost = false
    /// Whether the node has begun alone, or has caught up with a node of this project.
    var isEstablished = false
    /// Whether a node with the cluster's history has sent everything; see `Node.hasHistory`.
    var isWhole = false
    /// The parts of a store that waits for the peers' responses.
    var held: [Transaction] = []
    var review: StoreReview?
}

/// Decides whether a store may be merged into the running cluster, by what the peers remember.
struct StoreReview {
    var fanOut: FanOut
    /// Whether the bootstrap waits for the decision.
    var holdsStart = false
    /// The latest `Removals.forgottenUntil` among the peers that have responded. A peer that has
    /// forgotten less may never have heard of the removal.
    private(set) var forgottenUntil: RecordVersion?
    private var formerNames: [String] = []

    init(_ fanOut: FanOut) { self.fanOut = fanOut }

    /// A bilibili node has neither permanent instances nor rules, and a node that refuses this one
    /// may be of another cluster. So neither has a say.
    mutating func take(_ reply: PeerReply, to call: UInt64, at wall: WallTime) {
        _ = fanOut.take(call)
        guard reply.node != nil, case .answered(.changes(let response)) = reply.outcome else {
            return
        }
        let forgotten = response.forgottenUntil ?? Transaction.forgottenByEarlierRelease(at: wall)
        forgottenUntil = max(forgottenUntil ?? forgotten, forgotten)
        if let name = response.formerName { formerNames.append(name) }
    }

    /// Nil also if no peer has responded, so that a cluster can always return from its disks.
    func refusal(of parts: [Transaction], _ settings: NodeSettings) -> Transaction.Refusal? {
        guard let forgottenUntil, let last = parts.last else { return nil }
        if let name = last.otherName(than: settings), !formerNames.contains(name) {
            return .foreign
        }
        // The node may have been cut off for some time before it stopped.
        let informed = RecordVersion(at: last.informedAt - settings.protectionCeiling)
        var known = max(informed, last.label?.forgottenUntil ?? .zero)
        // What a node has written on its own says nothing of what it has missed.
        let end = last.label?.unconfirmedSince.map { RecordVersion(at: $0) }
        for case let record? in parts.lazy.flatMap(\.rows).map(\.record)
        where (record.isLasting || record.key.isTrafficRule)
            && record.version <= end ?? record.version
        {
            known = max(known, record.version)
        }
        return forgottenUntil > known ? .outdated : nil
    }
}

extension Transaction {
    /// Peers remember the removals of so long an absence, so such a store needs no review.
    private static let absenceMin = TimeSpan.hour

    /// Releases before 1.5 do not say what they have forgotten. Cleared rules go first.
    static func forgottenByEarlierRelease(at time: WallTime) -> RecordVersion {
        RecordVersion(at: time - OperatorRule.grace)
    }

    /// Until when the store has followed its cluster.
    var informedAt: WallTime { label?.unconfirmedSince ?? time }

    /// What a node has acknowledged since it started alone from an old store. These writes are
    /// the cluster's, whatever becomes of that store.
    func writes(after time: WallTime) -> Transaction {
        var part = self
        part.rows.removeAll { ($0.record?.version ?? .min) <= RecordVersion(at: time) }
        part.isContinued = true
        return part
    }

    /// What peers might refuse the store for; nil if it is merged without asking them.
    func doubt(_ settings: NodeSettings, at wall: WallTime) -> Refusal? {
        if isRestoredBackup { return nil }
        if otherName(than: settings) != nil { return .foreign }
        // A clock that is behind says nothing of the store's age.
        let absence = (wall - informedAt).magnitude
        return absence > max(Self.absenceMin, settings.protectionCeiling) ? .outdated : nil
    }

    /// Names decide only if both sides have one. The env does not, because it may be renamed.
    func otherName(than settings: NodeSettings) -> String? {
        guard let name = label?.cluster, !name.isEmpty, !settings.clusterName.isEmpty else {
            return nil
        }
        return name == settings.clusterName ? nil : name
    }
}
