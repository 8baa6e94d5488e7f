package import DiscoveryCore

/// All that a bilibili node held at one moment, sorted into the buckets of anti-entropy. So a
/// bilibili node can take part in anti-entropy, though its protocol has none.
package struct BilibiliHoldings: Equatable, Sendable {
    package let digests: [UInt64]
    private let buckets: [[Record]]
    /// Instances that were left out while reading, because they break the limits here.
    package let skipped: Int

    package var records: [Record] { buckets.flatMap { $0 } }

    /// O(n). If there may be many records, do not call this on an event loop.
    package init(_ records: [Record], skipped: Int, buckets count: Int) {
        var buckets: [[Record]] = Array(repeating: [], count: count)
        var digests: [UInt64] = Array(repeating: 0, count: count)
        for record in records {
            let bucket = Int(DigestTree.bucket(of: record.key.packed.span, among: count))
            buckets[bucket].append(record)
            digests[bucket] ^= record.digest
        }
        // Instances that were left out are a difference too. They change the first digest.
        digests[0] ^= UInt64(skipped)
        (self.buckets, self.digests, self.skipped) = (buckets, digests, skipped)
    }

    /// What the asking node lacks, and what the bilibili node lacks.
    func differences(from entries: Entries, recordsMax: Int) -> Differences {
        var theirs: [InstanceKey: Entries.Entry] = [:]
        for entry in entries.instances { theirs[entry.key] = entry }
        var differences = Differences()
        for bucket in entries.buckets {
            if differences.records.count >= recordsMax { break }
            if bucket == 0 { differences.skipped = skipped }
            for record in Int(bucket) < buckets.count ? buckets[Int(bucket)] : [] {
                let told = theirs.removeValue(forKey: record.key)
                if told?.digest == record.digest { continue }
                if let told, told.version > record.version {
                    differences.wanted.append(record.key)
                } else {
                    differences.records.append(record)
                }
            }
            differences.bucketCount += 1
        }
        let compared = Set(entries.buckets.prefix(differences.bucketCount))
        differences.wanted += entries.instances.map(\.key).filter { key in
            theirs[key] != nil
                && compared.contains(DigestTree.bucket(of: key.packed.span, among: buckets.count))
        }
        return differences
    }
}
