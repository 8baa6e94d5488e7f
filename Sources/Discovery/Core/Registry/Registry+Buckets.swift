/// The buckets in which two nodes compare what they hold. The drains are a bucket of their own, the
/// last one. A peer that knows no drains leaves that bucket out.
///
/// Two nodes compare the buckets that both have. A further kind of record gets buckets behind
/// these, and stays out of `total`: otherwise anti-entropy with an earlier release would never end.
extension Registry {
    /// The digest of everything.
    var total: UInt64 { digests.total ^ drains.digest }
    var bucketDigests: [UInt64] { digests.buckets + [drains.digest] }
    var bucketCount: Int { drainBucket + 1 }
    /// The bucket of the states of checks, in which the registry holds nothing.
    var healthBucket: UInt16 { UInt16(bucketCount) }
    /// Behind that one come the buckets of traffic orders.
    private var firstOrderBucket: Int { bucketCount + 1 }
    private var drainBucket: Int { digests.buckets.count }

    func canCompare(_ other: [UInt64]) -> Bool {
        other.count >= drainBucket
    }

    /// The buckets that differ. The next one to settle is at the end: first orders and drains, so
    /// that no instance is shown without them.
    func buckets(differingFrom other: [UInt64]) -> [UInt16] {
        let own = bucketDigests
        var buckets = other.indices.prefix(own.count).reversed().filter { other[$0] != own[$0] }
        if buckets.first == drainBucket { buckets.append(buckets.removeFirst()) }
        let (orders, theirs) = (traffic.orders.digests, other.dropFirst(firstOrderBucket))
        if theirs.count >= orders.count {
            buckets += zip(theirs.indices, orders).filter { theirs[$0] != $1 }.map(\.0)
        }
        return buckets.map { UInt16($0) }
    }

    func digest(of bucket: UInt16) -> UInt64 {
        if let index = orderBucket(bucket) { return traffic.orders.digests[index] }
        return Int(bucket) < drainBucket ? digests.buckets[Int(bucket)] : drains.digest
    }

    /// The position among the buckets of `TrafficOrders`; nil for any other.
    private func orderBucket(_ bucket: UInt16) -> Int? {
        let index = Int(bucket) - firstOrderBucket
        return (0..<TrafficOrders.bucketCount).contains(index) ? index : nil
    }

    func bucket(of key: InstanceKey) -> UInt16 {
        if key.isTrafficOrder { return UInt16(firstOrderBucket + TrafficOrders.bucket(of: key)) }
        return key.isDrain
            ? UInt16(drainBucket) : DigestTree.bucket(of: key.packed.span, among: drainBucket)
    }

    /// The bytes that the keys of a bucket take in a message.
    func keyBytes(in bucket: UInt16) -> Int {
        if Int(bucket) < drainBucket { return digests.keyBytes(in: bucket) }
        if let index = orderBucket(bucket) { return traffic.orders.keyBytes[index] }
        if Int(bucket) != drainBucket { return 0 }
        return drains.keys.reduce(0) { $0 + $1.packed.count + 16 }
    }

    /// The drains or the orders in a bucket.
    func operatorRecords(in bucket: UInt16, at now: Instant) -> [Record] {
        if let index = orderBucket(bucket) {
            return traffic.orders.held(inBucket: index).map { $0.record(at: now) }
        }
        if Int(bucket) != drainBucket { return [] }
        return drains.keys.compactMap { drains.record(of: $0, at: now) }
    }

    /// When a drain or an order began.
    func beginning(of key: InstanceKey) -> Beginning? {
        key.isTrafficOrder ? traffic.orders[key]?.begin : drains.beginning(of: key)
    }

    /// The digest by which one of the `operatorRecords` is compared.
    func digest(of held: Record) -> UInt64 {
        beginning(of: held.key)?.digest(of: held) ?? held.digest
    }

    func holds(_ key: InstanceKey) -> Bool {
        if key.isTrafficOrder { return traffic.orders[key] != nil }
        return key.isDrain ? drains.holds(key) : find(key.packed.span) != nil
    }
}
