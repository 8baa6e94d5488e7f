/// What a node hands to its store at once, and what it gets back from it at the next start.
package struct Transaction: Sendable {
    /// What the store holds of one key.
    package struct Row: Sendable {
        package var key: InstanceKey
        /// Nil if the node knows nothing of the key any more: the store deletes the row.
        package var record: Record?
        /// The time of the last heartbeat, or when the instance was deregistered or evicted. Nil
        /// for an instance that renews in time: its renewals are not written. Those of a machine
        /// are, because the time tells its own services from those of the next machine.
        package var heard: WallTime?

        package init(key: InstanceKey, record: Record?, heard: WallTime?) {
            self.key = key
            self.record = record
            self.heard = heard
        }

        package var isPermanentInstance: Bool {
            record?.state.map { Declarations($0.content).lifetime == .permanent } ?? false
        }

        /// A machine's check yields to a service that has registered since the check's last
        /// heartbeat, so that time is never made up.
        static func timesEachHeartbeat(of key: InstanceKey) -> Bool { key.isOfMachine }

        /// The row of a record when this machine's clock shows `time`.
        init(_ record: Record, at time: WallTime, overdueAfter: TimeSpan) {
            let isInTime =
                record.state != nil && record.age < overdueAfter
                && !Self.timesEachHeartbeat(of: record.key)
            let heard = time - record.age
            var record = record
            record.age = .zero
            self.init(key: record.key, record: record, heard: isInTime ? nil : heard)
        }
    }

    /// Whose store this is, and how far back it can be trusted.
    package struct Label: Equatable, Sendable {
        /// Empty: the cluster has no name.
        package var cluster: String
        /// Nil if the node has history. Otherwise the store's time, so that a restart gives no node
        /// history. Release 1.6 has left the time of an old store here, until its peers judged it.
        package var unconfirmedSince: WallTime?
        /// The node's env, or its former env for as long as instances are stranded there.
        package var env: String
        /// See `Removals.forgottenUntil`.
        package var forgottenUntil: RecordVersion
        /// Whether another node has ever responded to this store's node.
        package var hasKnownPeer = false

        package init(cluster: String, env: String, forgottenUntil: RecordVersion) {
            (self.cluster, self.env, self.forgottenUntil) = (cluster, env, forgottenUntil)
        }
    }

    /// This machine's clock. The next start sees from it how long the node was
    /// away.
    package var time: WallTime
    package var rows: [Row]
    /// Roughly how many records the store lacks after this; the largest number if that cannot be
    /// known, because the node does not know all instances itself.
    package var missing = 0
    /// New events. At a start: all that are kept.
    package var events: [Event] = []
    /// Whether the store forgets everything else first, events too, because it has missed changes.
    package var startsOver: Bool
    /// Nil in a backup, and in a store that a release before 1.5 has written last.
    package var label: Label?

    // MARK: From the node

    /// Whether further transactions belong to the last one that has started over.
    package var isRefilling = false
    /// Whether a peer with the cluster's history has sent the node everything since its start.
    package var isCaughtUp = false

    // MARK: From the store

    /// Whether further rows follow. Rules are in the first part, and removals in the last.
    package var isContinued = false
    /// Whether an operator has restored these records, and so wants them whatever their age.
    package var isRestoredBackup = false

    package init(time: WallTime, rows: [Row] = [], startsOver: Bool = false) {
        self.time = time
        self.rows = rows
        self.startsOver = startsOver
    }
}
