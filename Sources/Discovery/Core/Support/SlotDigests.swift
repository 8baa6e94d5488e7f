/// A few of the registry's slots, each with a digest that is the same at all nodes. Two nodes find
/// out by the digests of the buckets where their sets differ.
struct SlotDigests {
    /// Part of the replication protocol.
    static let bucketCount = 128
    private static let entryBytes = 32

    private(set) var total: UInt64 = 0
    private(set) var buckets = [UInt64](repeating: 0, count: bucketCount)
    /// Sorted where their order would matter.
    private var members = [Set<Slot>](repeating: [], count: bucketCount)
    private var digests: [Slot: UInt64] = [:]

    var count: Int { digests.count }
    var byteCount: Int { count * Self.entryBytes }

    func slots(in bucket: Int) -> [Slot] { members[bucket].sorted() }

    mutating func insert(_ slot: Slot, digest: UInt64) {
        remove(slot)
        digests[slot] = digest
        members[toggle(digest)].insert(slot)
    }

    mutating func remove(_ slot: Slot) {
        guard !digests.isEmpty, let digest = digests.removeValue(forKey: slot) else { return }
        members[toggle(digest)].remove(slot)
    }

    /// Returns the bucket of the digest.
    private mutating func toggle(_ digest: UInt64) -> Int {
        let bucket = Int(digest % UInt64(Self.bucketCount))
        total ^= digest
        buckets[bucket] ^= digest
        return bucket
    }
}
