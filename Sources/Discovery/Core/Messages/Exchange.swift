/// A message from one node to another. `DiscoveryWire` turns it into bytes.
package enum Exchange: Equatable, Sendable {
    /// Writes and renewals. A message without any only asks whether the node is reachable.
    case changes(Changes)
    /// The digest of all that the sender holds. If the receiver's digest differs, the receiver
    /// responds with the digests of all buckets, or with `groups` if the request has some. `rules`:
    /// the digests of `RuleTable.comparedRanges`.
    case compare(digest: UInt64, rules: [UInt64] = [], groups: DigestGroups? = nil)
    /// What the sender holds in the buckets that differ. The response brings the records that the
    /// sender lacks, and names those that the receiver wants.
    case entries(Entries)
    /// An operator's query: what does the receiver remember?
    case events(EventQuery)
    /// Asks for the receiver's next events. The sender names how far it has those of each node,
    /// because several nodes may be behind one address.
    case eventSync([EventPosition])
    case consumers(ConsumerFilter)
    case checkRequests([IndirectCheckRequest])
    case zoneResults(ZoneResultQuery)
}

package enum ExchangeReply: Equatable, Sendable {
    case changes(ChangesReply)
    /// Both nodes hold the same. `isComplete`: whether the responder is not refilling (see
    /// `Readiness`), so that it can send a starting node everything.
    case same(isComplete: Bool)
    case digests([UInt64], isComplete: Bool)
    case groups(DigestGroups, isComplete: Bool)
    case entries(Differences)
    /// The latest first.
    case events([Event])
    case eventSync(PeerEventPage)
    case consumers(ConsumerPage)
    case checkResponses([IndirectCheckResponse])
    case zoneResults(ZoneResultPage)
    /// The node is reachable, but cannot respond to this query at present.
    case later

    var past: RemovalHistory? {
        switch self {
        case .changes(let reply): reply.past
        case .entries(let differences): differences.past
        default: nil
        }
    }
}

package struct Changes: Equatable, Sendable {
    package struct Renewal: Equatable, Sendable {
        /// The greatest `age` on the wire. It makes a query of the renewal of any instance.
        static let ageMax = UInt32.max * TimeSpan.millisecond

        /// A packed instance key in `Changes.bytes`.
        package var key: ByteRange
        package var version: RecordVersion
        /// How long ago the client renewed; on the wire whole milliseconds. A renewal
        /// that is at least `overdueAfter` old is a query: does the receiver know of a later
        /// one?
        package var age: TimeSpan
        /// The `Instance.digest`, which then travels in the place of key and version.
        package var digest: UInt64?

        package init(key: ByteRange, version: RecordVersion, age: TimeSpan) {
            self.key = key
            self.version = version
            self.age = age
        }
    }

    /// Whether both nodes are in the same zone. If so, the receiver passes nothing on. If not, it
    /// passes the changes on within its zone.
    package var isSameZone: Bool
    /// The keys of the renewals: one array instead of an allocation each.
    package var bytes: [UInt8] = []
    package var renewals: [Renewal] = []
    package var records: [Record] = []
    /// Keys of records that the receiver left out while reading, because they break its limits. Not
    /// on the wire.
    package var unreadable: [InstanceKey] = []
    /// Marks the ping of a node that judges its store. Even a waiting node responds to it.
    package var asksForPast = false
    /// Whether the sender reports that a heartbeat has ended a crash. A node of 2.0 does not.
    package var endsCrashReports = true

    package init(isSameZone: Bool) { self.isSameZone = isSameZone }

    var isPing: Bool { records.isEmpty && renewals.isEmpty }

    package func key(of renewal: Renewal) -> InstanceKey {
        InstanceKey(packed: bytes.copy(renewal.key))
    }
}

package struct ChangesReply: Equatable, Sendable {
    /// Responds to a renewal that was a query.
    package struct Heard: Equatable, Sendable {
        /// The index in `Changes.renewals`.
        package var renewal: UInt32
        /// How long ago the client renewed at the responder.
        package var age: TimeSpan

        package init(renewal: UInt32, age: TimeSpan) {
            self.renewal = renewal
            self.age = age
        }
    }

    /// Indexes of renewals whose instance the responder lacks, or holds in an older version, and
    /// of those whose digest it does not know.
    package var wanted: [UInt32] = []
    package var heard: [Heard] = []
    /// Records of the responder that are newer than what it was sent.
    package var newer: [Record] = []
    /// Instances that the responder did not take, because of its limits.
    package var refused: [InstanceKey] = []
    /// The addresses of the nodes that the responder calls in vain, if it has checks.
    package var missed: [String] = []
    /// The zones of which the responder reaches no node.
    package var unreachableZones: [String] = []
    /// The addresses of the nodes to which the responder's links are not steady.
    package var unsteady: [String] = []
    /// Whether the responder is paused again and again, and so gives up its duties.
    package var isStuttering = false
    /// The zones that the responder has many records for, or gets a transfer of the registry from.
    package var backlogZones: [String] = []
    package var past = RemovalHistory()

    package init() {}
}

/// The instances that a node holds in some buckets of the registry, without their contents.
package struct Entries: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package var key: InstanceKey
        package var version: RecordVersion
        /// Tells contents of the same version apart.
        package var digest: UInt64

        package init(key: InstanceKey, version: RecordVersion, digest: UInt64) {
            self.key = key
            self.version = version
            self.digest = digest
        }
    }

    package var buckets: [UInt16]
    /// All instances in `buckets`.
    package var instances: [Entry]
    /// Asks, in the place of buckets, for the next tombstones of permanent instances.
    package var tombstonesAfter: RecordVersion?

    package init(buckets: [UInt16] = [], instances: [Entry] = []) {
        self.buckets = buckets
        self.instances = instances
    }
}

/// How the responder differs from the `Entries` that it was sent.
package struct Differences: Equatable, Sendable {
    /// Keys of the records that the asking node is to send: it holds them newer, or alone.
    package var wanted: [InstanceKey] = []
    /// Records that the asking node lacks, or holds in an older version.
    package var records: [Record] = []
    /// How many of the buckets were compared. For the others the response had no room.
    package var bucketCount = 0
    /// Records that the asking node left out while reading, because they break its limits. Not on
    /// the wire.
    package var skipped = 0
    /// Comes with a page of tombstones.
    package var past: RemovalHistory?

    package init() {}
}
