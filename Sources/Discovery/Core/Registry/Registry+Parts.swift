/// The parts in which two nodes compare what they hold. The drains are a part of their own, the
/// last one. A Go node has no drains, so that part is missing in its answer.
///
/// Two nodes compare the buckets that both have. A further kind of record gets buckets behind
/// these, and stays out of `total`: otherwise anti-entropy with an earlier release would never end.
extension Registry {
    /// The sum of everything.
    var total: UInt64 { sums.total ^ drains.sum }
    var partSums: [UInt64] { sums.parts + [drains.sum] }
    var bucketCount: Int { drainPart + 1 }
    /// The bucket of the states of checks, in which the registry holds nothing.
    var healthPart: UInt16 { UInt16(bucketCount) }
    private var drainPart: Int { sums.parts.count }

    func canCompare(_ other: [UInt64]) -> Bool {
        other.count >= drainPart
    }

    /// The parts that differ. The next one to settle is at the end: first the drains, so that a
    /// drained instance is never shown without its drain.
    func parts(differingFrom other: [UInt64]) -> [UInt16] {
        let own = partSums
        var parts = other.indices.prefix(own.count).reversed().filter { other[$0] != own[$0] }
        if parts.first == drainPart { parts.append(parts.removeFirst()) }
        return parts.map { UInt16($0) }
    }

    func sum(of part: UInt16) -> UInt64 {
        Int(part) < drainPart ? sums.parts[Int(part)] : drains.sum
    }

    func part(of key: InstanceKey) -> UInt16 {
        key.isDrain ? UInt16(drainPart) : Sums.part(of: key.packed.span, among: drainPart)
    }

    /// The bytes that the keys of a part take in a message.
    func keyBytes(in part: UInt16) -> Int {
        if Int(part) < drainPart { return sums.keyBytes(in: part) }
        if part == healthPart { return 0 }
        return drains.keys.reduce(0) { $0 + $1.packed.count + 16 }
    }

    /// The drains, if the part is theirs.
    func drains(in part: UInt16, at now: Int64) -> [Record] {
        if Int(part) != drainPart { return [] }
        return drains.keys.compactMap { drains.record(of: $0, at: now) }
    }

    func holds(_ key: InstanceKey) -> Bool {
        key.isDrain ? drains.holds(key) : find(key.packed.span) != nil
    }
}
