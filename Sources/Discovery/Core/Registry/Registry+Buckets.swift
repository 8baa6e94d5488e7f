/// The buckets in which two nodes compare what they hold. The drains are a bucket of their own, the
/// last one. A bilibili node leaves that bucket out.
///
/// Two nodes compare the buckets that both have. A further kind of record gets buckets behind
/// these, and stays out of `total`: otherwise anti-entropy with an earlier release would never end.
extension Registry {
    /// The digest of everything.
    var total: UInt64 { digests.total ^ drainDigest }
    var bucketDigests: [UInt64] { digests.buckets + [drainDigest] }
    var bucketCount: Int { drainBucket + 1 }
    /// The bucket of the states of checks, in which the registry holds nothing.
    var healthBucket: UInt16 { UInt16(bucketCount) }
    /// The buckets of traffic rules come behind `healthBucket`.
    private var firstTrafficBucket: Int { bucketCount + 1 }
    private var drainBucket: Int { digests.buckets.count }
    private var drainDigest: UInt64 { traffic.rules.buckets[RuleTable.drainBucket].digest }

    func canCompare(_ other: [UInt64]) -> Bool {
        other.count >= drainBucket
    }

    /// The buckets that differ. The next one to settle is at the end: first rules and drains, so
    /// that no instance is shown without them.
    func buckets(differingFrom other: [UInt64]) -> [UInt16] {
        let own = bucketDigests
        var buckets = other.indices.prefix(own.count).reversed().filter { other[$0] != own[$0] }
        if buckets.first == drainBucket { buckets.append(buckets.removeFirst()) }
        let theirs = other.dropFirst(firstTrafficBucket)
        if theirs.count >= RuleTable.steeringBuckets.count {
            let rules = traffic.rules.digests(in: RuleTable.trafficBuckets)
            buckets += zip(theirs.indices, rules).filter { theirs[$0] != $1 }.map(\.0)
        }
        return buckets.map { UInt16($0) }
    }

    func digest(of bucket: UInt16) -> UInt64 {
        if Int(bucket) < drainBucket { return digests.buckets[Int(bucket)] }
        return ruleBucket(bucket).map { traffic.rules.buckets[$0].digest } ?? 0
    }

    /// The position among the buckets of the `RuleTable`; nil for any other bucket.
    private func ruleBucket(_ bucket: UInt16) -> Int? {
        if Int(bucket) == drainBucket { return RuleTable.drainBucket }
        let index = Int(bucket) - firstTrafficBucket
        return RuleTable.trafficBuckets.contains(index) ? index : nil
    }

    func bucket(of key: InstanceKey) -> UInt16 {
        if key.isTrafficRule { return UInt16(firstTrafficBucket + RuleTable.bucket(of: key)) }
        return key.isDrain
            ? UInt16(drainBucket) : DigestTree.bucket(of: key.packed.span, among: drainBucket)
    }

    /// The bytes that the keys of a bucket take in a message.
    func keyBytes(in bucket: UInt16) -> Int {
        if Int(bucket) < drainBucket { return digests.keyBytes(in: bucket) }
        let bytes = ruleBucket(bucket).map { traffic.rules.buckets[$0].keyBytes } ?? 0
        return bytes > 2 * RuleTable.bucketBytesMax ? 0 : bytes
    }

    /// The rules that a request names. If their keys do not fit, the request names none, and the
    /// peer responds with all of its own. So a bucket of rules is never too large to be compared.
    func namedRules(in bucket: UInt16) -> [RuleTable.Entry] {
        keyBytes(in: bucket) == 0 ? [] : rules(in: bucket)
    }

    func rules(in bucket: UInt16) -> [RuleTable.Entry] {
        ruleBucket(bucket).map(traffic.rules.entries(inBucket:)) ?? []
    }

    func find(digest: UInt64) -> Slot? { digests.find(digest) { self[$0].digest == digest } }

    func holds(_ key: InstanceKey) -> Bool {
        key.isRule ? traffic.rules[key] != nil : find(key.packed.span) != nil
    }
}
