/// What a node does with its store. It decides this once, before it loads any record.
package enum StoreVerdict: Equatable, Sendable {
    case load
    /// The seeds may know more than they have said so far.
    case wait
    /// The store has missed a removal that a seed has forgotten, and would undo it.
    case outdated
    /// The store is of the cluster with this name.
    case foreign(String)

    /// What the seeds have said so far.
    package struct Hearing {
        package var responses: [RemovalHistory] = []
        /// The seeds whose calls have failed, and the seeds whose first call is under way.
        package var failed = 0
        package var pending = 0
        /// Whether a seed is a host name, which may yet get further addresses.
        package var hasNames = false
        /// Whether `join_seconds` have passed.
        package var isTimeOver = false

        package init() {}
    }

    /// Names decide only if both sides have one, so a cluster is renamed by way of no name.
    package static func areForeign(_ name: String, _ other: String) -> Bool {
        !name.isEmpty && !other.isEmpty && name != other
    }

    /// `store`: its last transaction. `now`: by the machine's clock, like the store's time.
    package init(on store: Transaction, clusterName: String, now: WallTime, _ seeds: Hearing) {
        let name = store.label?.cluster ?? ""
        // A clock that is behind says nothing of the store's age, so only the distance counts.
        let isRecent = (now - store.followedUntil).magnitude <= Transaction.absenceMin
        let mayGiveUp = (now - store.time).magnitude <= OperatorRule.grace
        let known = max(store.forgottenUntil, store.knownUntil)
        let hasMissed = seeds.responses.contains { $0.forgottenUntil > known }
        let hasHistory = seeds.responses.contains(where: \.hasHistory)
        // A name leads only to this node while the other nodes have no address, as in Kubernetes.
        let lacksPeers =
            seeds.hasNames && seeds.responses.isEmpty && store.label?.hasKnownPeer == true
        let haveAllResponded = seeds.failed + seeds.pending == 0 && !lacksPeers
        // A node that sets its store aside needs a seed to copy from, which may still be loading.
        let isConclusive =
            seeds.isTimeOver
            ? hasHistory || haveAllResponded || mayGiveUp
            : hasHistory && seeds.pending == 0 || haveAllResponded && !seeds.hasNames && !hasMissed
        self =
            if store.isRestoredBackup {
                .load
            } else if Self.areForeign(name, clusterName) {
                .foreign(name)
            } else if isRecent {
                .load
            } else if isConclusive {
                hasMissed ? .outdated : .load
            } else {
                .wait
            }
    }
}

extension Transaction {
    /// The peers of a node that was away for less still remember the removals that it has missed.
    static let absenceMin = TimeSpan.hour

    fileprivate var followedUntil: WallTime { min(time, label?.unconfirmedSince ?? time) }

    /// The store has missed no removal up to here. Its node may have been cut off before its stop.
    var knownUntil: RecordVersion { RecordVersion(at: followedUntil - Self.absenceMin) }

    /// A file without a label does not say what it has forgotten. Ended rules go first.
    var forgottenUntil: RecordVersion {
        label?.forgottenUntil ?? RecordVersion(at: time - OperatorRule.grace)
    }
}
