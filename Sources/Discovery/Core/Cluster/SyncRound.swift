/// A comparison of digests, or a ping, that the peer has not responded to yet.
struct SyncRequest: Equatable {
    enum Kind {
        case ping, digests
        /// The second request of a comparison, for the groups that have differed.
        case buckets
    }

    let flight: PeerLink.Flight
    let kind: Kind
}

/// The progress of anti-entropy with a peer. While this node merges one response, the next ones are
/// on their way.
struct SyncRound {
    /// A request for what differs in some buckets.
    struct Page {
        let flight: PeerLink.Flight
        let buckets: [UInt16]
        /// Roughly the bytes of the request.
        let size: Int
    }

    /// Whether this node knows all instances when the round ends. False if the peer has just
    /// started and may lack some itself, or if buckets were left out.
    var isComplete: Bool
    /// The buckets that differ and are still to be asked for. The next one is at the end.
    var buckets: [UInt16]
    /// The peer's digests of the buckets of instances.
    var digests: [UInt64]
    var pages: [Page] = []
    /// Where the next page of tombstones begins. They come last, and in pages without buckets.
    var tombstonesAfter: RecordVersion?
    /// What a bucket has taken in the last page. The first page is cautious.
    var bucketBytes = 4_096
    /// Records from the peer that this node has not merged yet.
    var records = Queue<Record>()
    /// The buckets that did not fit into one response, with this node's digests of them before it
    /// merged that response.
    var interrupted: [(bucket: UInt16, digest: UInt64)] = []
    /// Whether the round has given way to more urgent work.
    var isCutShort = false
    /// Instances that differed and were not brought to this node.
    var divergent = 0
    /// How many records this node has taken over.
    var learned = 0

    /// Rules must arrive before the instances, and health after them. So only pages of instances
    /// travel side by side.
    var mayOverlap: Bool {
        buckets.last.map(holdsInstances) == true
            && pages.allSatisfy { $0.buckets.first.map(holdsInstances) == true }
    }

    func holdsInstances(_ bucket: UInt16) -> Bool { Int(bucket) < digests.count }

    func awaits(_ call: UInt64) -> Bool { pages.contains { $0.flight.call == call } }

    mutating func takePage(of call: UInt64) -> Page? {
        pages.firstIndex { $0.flight.call == call }.map { pages.remove(at: $0) }
    }
}
