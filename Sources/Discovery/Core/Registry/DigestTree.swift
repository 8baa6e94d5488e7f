/// The digests of a set of slots, by bucket, so that two nodes find out where their sets differ.
///
/// Each slot adds its digest, by exclusive or, to the digest of one bucket. The bucket follows from
/// the key alone and must be the same on every node, so its hash has no secret seed. The slots of a
/// bucket are linked, so that listing a bucket does not walk the registry.
package struct DigestTree {
    private struct Links {
        var next = DigestTree.none
        var previous = DigestTree.none
        var bucket = DigestTree.none
    }

    private static let none = UInt32.max

    /// The digest of all slots.
    private(set) var total: UInt64 = 0
    /// The digest of each bucket.
    private(set) var buckets: [UInt64]
    private var heads: [UInt32]
    /// How many bytes the keys of each bucket take in a message.
    private var sizes: [Int]
    private var links: [Links] = []
    /// The slots by their digests. A digest covers a version, so no client can make many collide.
    private var table = KeyTable()

    init(buckets: Int) {
        self.buckets = Array(repeating: 0, count: buckets)
        heads = Array(repeating: DigestTree.none, count: buckets)
        sizes = Array(repeating: 0, count: buckets)
    }

    /// The bytes of the keys in a bucket, with a version and a digest each.
    func keyBytes(in bucket: UInt16) -> Int { Int(bucket) < sizes.count ? sizes[Int(bucket)] : 0 }

    /// The bucket that a key belongs to, the same on every node.
    package static func bucket(of key: Span<UInt8>, among count: Int) -> UInt16 {
        UInt16(truncatingIfNeeded: ByteHash.common.wide(key) % UInt64(max(1, count)))
    }

    mutating func insert(_ slot: Slot, key: Span<UInt8>, digest: UInt64) {
        let bucket = UInt32(DigestTree.bucket(of: key, among: buckets.count))
        while links.count <= Int(slot) { links.append(Links()) }
        precondition(links[Int(slot)].bucket == DigestTree.none, "the slot is in the tree already")
        let head = heads[Int(bucket)]
        links[Int(slot)] = Links(next: head, previous: DigestTree.none, bucket: bucket)
        if head != DigestTree.none { links[Int(head)].previous = slot.index }
        heads[Int(bucket)] = slot.index
        sizes[Int(bucket)] += key.count + DigestTree.entryBytes
        table.insert(slot.index, UInt32(truncatingIfNeeded: digest))
        add(digest, to: bucket)
    }

    /// The bytes that an entry of anti-entropy takes besides its key: a version and a digest.
    private static let entryBytes = 16

    /// `digest`: the one that the slot was inserted with, or changed to last.
    mutating func remove(_ slot: Slot, key: Span<UInt8>, digest: UInt64) {
        let link = links[Int(slot)]
        precondition(link.bucket != DigestTree.none, "the slot is not in the tree")
        if link.previous == DigestTree.none {
            heads[Int(link.bucket)] = link.next
        } else {
            links[Int(link.previous)].next = link.next
        }
        if link.next != DigestTree.none { links[Int(link.next)].previous = link.previous }
        links[Int(slot)] = Links()
        sizes[Int(link.bucket)] -= key.count + DigestTree.entryBytes
        table.remove(slot.index, UInt32(truncatingIfNeeded: digest))
        add(digest, to: link.bucket)
    }

    mutating func change(_ slot: Slot, from old: UInt64, to new: UInt64) {
        guard old != new else { return }
        table.remove(slot.index, UInt32(truncatingIfNeeded: old))
        table.insert(slot.index, UInt32(truncatingIfNeeded: new))
        add(old ^ new, to: links[Int(slot)].bucket)
    }

    /// The tree keeps half of each digest, so `isMatch` has to compare the whole.
    func find(_ digest: UInt64, where isMatch: (Slot) -> Bool) -> Slot? {
        table.find(UInt32(truncatingIfNeeded: digest)) { isMatch(Slot($0)) }.map(Slot.init)
    }

    func slots(in bucket: UInt16) -> [Slot] {
        guard Int(bucket) < buckets.count else { return [] }
        var slots: [Slot] = []
        var slot = heads[Int(bucket)]
        while slot != DigestTree.none {
            slots.append(Slot(slot))
            slot = links[Int(slot)].next
        }
        return slots
    }

    private mutating func add(_ digest: UInt64, to bucket: UInt32) {
        buckets[Int(bucket)] ^= digest
        total ^= digest
    }
}
