/// The sender of a write: decides whether it gets a new version, and which peers are sent it.
package enum Sender: Sendable {
    case client
    /// A node of this zone (`replication=true`).
    case ownZone
    /// A node of another zone (`from_zone=true`, `replication=false`).
    case otherZone

    package var isClient: Bool { self == .client }
}

package struct Registration: Sendable {
    package var key: InstanceKey
    package var content: InstanceContent
    package var status: InstanceStatus
    package var sender: Sender
    /// The version that a relaying node gives; 0 if it gives none. Ignored if a client writes.
    package var version: RecordVersion
    /// Empty if a peer relays the write.
    package var author = ClientIdentity()
    /// Nil unless a client sends this on a connection that can be watched.
    package var channel: Channel?
    /// For the checks that `content` declares.
    package var checkHeaders: [CheckHeader] = []
    /// The positions of the checks that keep the headers they have, if they are unchanged.
    package var keptChecks: [(old: Int, new: Int)] = []
    /// Instances that are deregistered if this one is accepted.
    package var replaces: [InstanceKey] = []
    /// Instances whose operator actions and drains a new instance takes over, besides the instances
    /// that it replaces.
    package var follows: [InstanceKey] = []
    package var endsMaintenance = false
    /// Whether a TTL that has run out waits for a heartbeat, and does not take this for one.
    package var keepsExpiredTTL = false
    /// Whether the instance's own process has sent this, although the instance is permanent.
    package var isFromProcess = false
    /// Whether this is an edit that keeps the addresses, and so is about the same process.
    var isInPlace = false
    /// Whether this changes only what differs from the present instance; see `Node.asEdit`.
    package var isEdit = false
    /// Set if this only amends the instance in that version, which keeps the source and the time of
    /// its registration. Refused if the instance has changed since.
    package var basis: RecordVersion?
    /// How long ago `discovery forward` has acknowledged the write; see `Node+KeptWrites.swift`.
    package var age = TimeSpan.zero

    /// Whether this changes an instance, and says nothing of its provider.
    var isUpdate: Bool { isInPlace || basis != nil }

    package init(
        key: InstanceKey, content: InstanceContent, status: InstanceStatus,
        sender: Sender = .client,
        version: RecordVersion = .zero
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
    package var version: RecordVersion
    /// As in `Registration`.
    package var channel: Channel?
    /// The position of the only check that is renewed; nil: all are.
    package var check: UInt8?
    /// The address of a client whose ACLs do not let it write the app.
    package var unauthorizedSource: Channel.Address?

    package init(key: ByteRange, sender: Sender = .client, version: RecordVersion = .zero) {
        self.key = key
        self.sender = sender
        self.version = version
    }
}

package struct Cancellation: Sendable {
    /// A packed instance key in `Batch.bytes`. Empty if an ID has found none.
    package var key: ByteRange
    /// Further keys that get a tombstone, such as an `IDTombstone`.
    package var tombstones: [InstanceKey] = []
    package var sender: Sender
    /// The version of the deregistration; 0 if the relaying node gives none. Then the
    /// deregistration removes whatever version is stored.
    package var version: RecordVersion
    /// Empty if a peer relays the write.
    package var author = ClientIdentity()
    /// As in `Registration`.
    package var age = TimeSpan.zero

    package init(key: ByteRange, sender: Sender = .client, version: RecordVersion = .zero) {
        self.key = key
        self.sender = sender
        self.version = version
    }
}

/// An update: new status, new metadata, or both, for hosts of one application in one zone.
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
        /// The version that the change was computed from, if any. Refused if there is another.
        package var basis: RecordVersion?
        /// Whether the override in `metadata` is the instance's own report of its status.
        package var isOwnReport = false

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
    package var version: RecordVersion
    /// Empty if a peer relays the write.
    package var author = ClientIdentity()
    /// The position of the check for which the provider itself sends this as a heartbeat.
    package var check: UInt8?

    package init(changes: [Change], sender: Sender = .client, version: RecordVersion = .zero) {
        self.changes = changes
        self.sender = sender
        self.version = version
    }
}
