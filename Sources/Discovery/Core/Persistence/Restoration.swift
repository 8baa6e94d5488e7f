/// A node's progress in taking its store back.
struct Restoration {
    /// When the node has started.
    private(set) var began: WallTime
    /// Since when the node has acknowledged writes without history, also before a restart.
    var writesSince: WallTime
    var knowledge = Knowledge.empty
    /// How many instances it has taken.
    var instanceCount = 0
    /// The env that the node had before, until no instance is stranded there.
    var formerEnv: String?
    /// See `Lineage.formerName`.
    var formerName: String?
    /// See `Input.storeLost`.
    var isStoreLost = false
    /// A peer has refused the unconfirmed store, so the node starts over at the end of this step.
    var refusal: (cause: Transaction.Refusal, judge: Lineage)?

    init(began: WallTime) { (self.began, writesSince) = (began, began) }

    /// Only its version distinguishes a new write from a stored row, so these times follow a clock
    /// that is set back.
    mutating func noteClockSetBack(to wall: WallTime) {
        began = wall - .nanosecond
        writesSince = min(writesSince, began)
    }

    /// See `Transaction.Label.unconfirmedSince`. A restart gives no node history.
    var unconfirmedSince: WallTime? {
        knowledge == .empty || knowledge == .founding ? writesSince : knowledge.unconfirmed?.since
    }

    /// Later writes outlast the refusal. Earlier processes of a foreign store may have run in the
    /// other cluster.
    func keptSince(_ refusal: Transaction.Refusal) -> WallTime {
        refusal == .foreign ? began : writesSince
    }

    var hasHistory: Bool {
        switch knowledge {
        case .empty, .founding, .unconfirmed: false
        case .loaded: !isStoreLost
        case .established, .transferred: true
        }
    }
}

extension Transaction {
    /// A younger store needs no confirmation, because the peers still remember the removals that it
    /// has missed. A longer `registry.protection_ceiling_seconds` takes the place of this time.
    static let absenceMin = TimeSpan.hour

    /// Releases before 1.5 do not say what they have forgotten. Cleared rules go first.
    static func forgottenByEarlierRelease(at time: WallTime) -> RecordVersion {
        RecordVersion(at: time - OperatorRule.grace)
    }

    /// What a node has acknowledged since it started from an unconfirmed store. These writes are
    /// the cluster's, whatever becomes of that store.
    func writes(after time: WallTime) -> Transaction {
        var part = self
        part.rows.removeAll { ($0.record?.version ?? .min) <= RecordVersion(at: time) }
        // `load` then takes nothing but the rows.
        part.isContinued = true
        return part
    }

    /// Nil if the store is merged without asking the peers.
    func unconfirmed(_ settings: NodeSettings, at wall: WallTime) -> UnconfirmedStore? {
        let since = label?.unconfirmedSince ?? time
        // A clock that is behind says nothing of the store's age.
        let isOld = (wall - since).magnitude > max(Self.absenceMin, settings.protectionCeiling)
        guard !isRestoredBackup, isOld || otherName(than: settings) != nil else { return nil }
        // The node may have been cut off for some time before it stopped.
        let informed = RecordVersion(at: since - settings.protectionCeiling)
        var known = max(informed, label?.forgottenUntil ?? .zero)
        // What a node has written on its own says nothing of what it has missed.
        let end = label?.unconfirmedSince.map { RecordVersion(at: $0) }
        for case let record? in rows.lazy.map(\.record)
        where (record.isLasting || record.key.isTrafficRule)
            && record.version <= end ?? record.version
        {
            known = max(known, record.version)
        }
        return UnconfirmedStore(since: since, knownUntil: known)
    }

    /// Names decide only if both sides have one. The env does not, because it may be renamed.
    func otherName(than settings: NodeSettings) -> String? {
        guard let name = label?.cluster, !name.isEmpty, !settings.clusterName.isEmpty else {
            return nil
        }
        return name == settings.clusterName ? nil : name
    }
}
