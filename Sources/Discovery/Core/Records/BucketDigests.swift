/// The digests of all buckets of a node, and their `DigestGroups`.
struct BucketDigests {
    static let groupCount = UInt64.bitWidth

    let all: [UInt64]

    func groups(_ selection: UInt64) -> [UInt64] {
        Self.members(of: selection).map { all[range(of: $0)].reduce(0, ^) }
    }

    func buckets(in selection: UInt64) -> [UInt64] {
        Self.members(of: selection).flatMap { all[range(of: $0)] }
    }

    /// The selected groups whose digests at a peer are missing, or are not the ones here.
    func groups(_ selection: UInt64, differingFrom theirs: [UInt64]) -> UInt64 {
        var differing = selection
        for (group, digest) in zip(Self.members(of: selection), theirs)
        where all[range(of: group)].reduce(0, ^) == digest {
            differing &= ~(1 << group)
        }
        return differing
    }

    /// The digests of a peer that has sent the buckets in which it may differ. Nil if the peer has
    /// another number of buckets.
    func patched(with theirs: DigestGroups) -> [UInt64]? {
        let positions = Self.members(of: theirs.selection).flatMap(range)
        guard positions.count == theirs.digests.count else { return nil }
        var patched = all
        for (position, digest) in zip(positions, theirs.digests) { patched[position] = digest }
        return patched
    }

    private func range(of group: Int) -> Range<Int> {
        all.count * group / Self.groupCount..<all.count * (group + 1) / Self.groupCount
    }

    private static func members(of selection: UInt64) -> [Int] {
        (0..<groupCount).filter { selection & 1 << $0 != 0 }
    }
}
