import TestSupport
import Testing

@testable import DiscoveryCore

/// The digests by which two nodes find out in which buckets they differ.
struct DigestTreeTests {
    private func digests(of hosts: [String]) -> DigestTree {
        var digests = DigestTree(buckets: 8)
        for (slot, host) in hosts.enumerated() {
            digests.insert(Slot(UInt32(slot)), key: key(host).packed.span, digest: digest(host))
        }
        return digests
    }

    private func digest(_ text: String) -> UInt64 { ByteHash.common.wide(Array(text.utf8).span) }

    private func bucket(of host: String) -> Int {
        Int(DigestTree.bucket(of: key(host).packed.span, among: 8))
    }

    @Test func `nodes that hold the same have the same digests, in whatever order it came`() {
        let hosts = (0..<100).map { "h\($0)" }
        let (one, other) = (digests(of: hosts), digests(of: hosts.reversed()))
        #expect(one.buckets == other.buckets && one.total == other.total)
        #expect(one.buckets.reduce(0, ^) == one.total)
    }

    @Test func `what differs changes the digest of its own bucket only`() {
        let hosts = (0..<100).map { "h\($0)" }
        let all = digests(of: hosts)
        let missing = digests(of: hosts.filter { $0 != "h7" })
        var changed = all
        changed.change(7, from: digest("h7"), to: 5)
        for other in [missing, changed] {
            #expect(other.total != all.total)
            #expect(
                all.buckets.indices.filter { all.buckets[$0] != other.buckets[$0] } == [
                    bucket(of: "h7")
                ])
        }
    }

    @Test func `keys are spread over all buckets, alike on every node`() {
        var counts = Array(repeating: 0, count: 8)
        for host in 0..<8_000 { counts[bucket(of: "h\(host)")] += 1 }
        #expect(counts.allSatisfy { (800...1_200).contains($0) })
        // Fixed: nodes of other versions have to find the same buckets.
        #expect(["h1", "h2", "h3"].map { bucket(of: $0) } == [5, 1, 1])
    }

    @Test func `a bucket lists its slots and knows their size, whatever came and went`() {
        let seed = Seed("CORE_SEED")
        var random = seed.generator
        var digests = DigestTree(buckets: 8)
        var held: [Slot: UInt64] = [:]
        func key(_ slot: Slot) -> InstanceKey { CoreTests.key("host-\(slot.index)") }
        for _ in 0..<5_000 {
            let slot = Slot(UInt32.random(in: 0..<60, using: &random))
            let digest = random.next()
            switch (held[slot], Bool.random(using: &random)) {
            case (nil, _):
                digests.insert(slot, key: key(slot).packed.span, digest: digest)
                held[slot] = digest
            case (let old?, true):
                digests.change(slot, from: old, to: digest)
                held[slot] = digest
            case (let old?, false):
                digests.remove(slot, key: key(slot).packed.span, digest: old)
                held[slot] = nil
            }
        }
        for bucket in 0..<8 as Range<UInt16> {
            let slots = held.keys.filter {
                DigestTree.bucket(of: key($0).packed.span, among: 8) == bucket
            }
            #expect(digests.slots(in: bucket).sorted() == slots.sorted(), "\(seed)")
            #expect(
                digests.buckets[Int(bucket)] == slots.reduce(0) { $0 ^ (held[$1] ?? 0) }, "\(seed)")
            let bytes = slots.reduce(0) { $0 + key($1).packed.count + 16 }
            #expect(digests.keyBytes(in: bucket) == bytes, "\(seed)")
        }
    }

    @Test func `buckets that there are not, as another node may ask for, hold nothing`() {
        let digests = digests(of: ["h1"])
        #expect(digests.slots(in: 8) == [] && digests.slots(in: .max) == [])
        #expect(digests.keyBytes(in: .max) == 0)
    }
}
