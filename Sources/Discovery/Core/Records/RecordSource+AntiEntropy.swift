/// What a node holds, in the terms of anti-entropy.
extension RecordSource {
    var digest: UInt64 { registry.total ^ checks.reports.total }

    var ruleDigests: [UInt64] { RuleTable.comparedRanges.map(registry.traffic.rules.digest(of:)) }

    var bucketDigests: BucketDigests { BucketDigests(all: recordDigests + observationDigests) }

    private var recordDigests: [UInt64] {
        registry.bucketDigests + [checks.reports.total]
            + registry.traffic.rules.digests(in: RuleTable.trafficBuckets)
    }

    /// The response to a peer's digests. `isComplete`: whether this node knows all instances.
    func compare(
        with other: UInt64, rules: [UInt64], groups: DigestGroups?, isComplete: Bool
    ) -> ExchangeReply {
        if let groups, groups.selection != 0 {
            let own = bucketDigests
            let differing = own.groups(groups.selection, differingFrom: groups.digests)
            let buckets = DigestGroups(selection: differing, digests: own.buckets(in: differing))
            return differing == 0
                ? .same(isComplete: isComplete) : .groups(buckets, isComplete: isComplete)
        }
        if other == digest, zip(ruleDigests, rules).allSatisfy(==),
            zip(observationTotals, groups?.digests ?? []).allSatisfy(==)
        {
            return .same(isComplete: isComplete)
        }
        guard groups == nil else {
            return .groups(
                DigestGroups(digests: bucketDigests.groups(.max)), isComplete: isComplete)
        }
        return .digests(recordDigests, isComplete: isComplete)
    }

    /// The keys and versions in the last of these buckets, as many as fit into `bytesMax`.
    func entries(in buckets: [UInt16], bytesMax: Int) -> Entries {
        var entries = Entries()
        var size = 0
        for bucket in buckets.reversed() where size < bytesMax {
            entries.buckets.append(bucket)
            size += 2 + registry.keyBytes(in: bucket)
            for rule in registry.namedRules(in: bucket) {
                entries.instances.append(
                    Entries.Entry(
                        key: rule.record.key, version: rule.record.version, digest: rule.digest))
            }
            for slot in registry.digests.slots(in: bucket) {
                let instance = registry[slot]
                entries.instances.append(
                    Entries.Entry(
                        key: instance.key, version: instance.version, digest: instance.digest))
            }
        }
        return entries
    }

    /// What the peer lacks, or holds in an older version, in the buckets that it names. Goes bucket
    /// by bucket until the response is full. `withEvictions`: false if this node may be wrong about
    /// which clients are dead.
    func differences(from entries: Entries, bytesMax: Int, withEvictions: Bool, at now: Instant)
        -> Differences
    {
        var theirs: [InstanceKey: Entries.Entry] = [:]
        for entry in entries.instances { theirs[entry.key] = entry }
        var (differences, size) = (Differences(), 0)
        func compare(
            _ key: InstanceKey, version: RecordVersion, digest: UInt64, _ record: () -> Record
        ) {
            let other = theirs[key]
            if other?.digest == digest { return }
            if let other, other.version > version { return differences.wanted.append(key) }
            let record = record()
            differences.records.append(record)
            size += record.sizeEstimate
        }
        buckets: for bucket in entries.buckets {
            if bucket == registry.healthBucket {
                if size >= bytesMax { break }
                differences.records += unwellRecords(bytesMax: bytesMax - size, at: now)
                size = bytesMax
            }
            if case let position = Int(bucket) - firstObservationBucket,
                ObservationKind.report.buckets.contains(position)
            {
                for slot in slots(observedIn: position) {
                    if size >= bytesMax { break buckets }
                    let record = record(at: slot, now)
                    differences.records.append(record)
                    size += record.sizeEstimate
                }
            }
            for rule in registry.rules(in: bucket) {
                let held = rule.record(at: now)
                if size >= bytesMax, held.key.isTrafficRule { break buckets }
                compare(held.key, version: held.version, digest: rule.digest) { held }
            }
            for slot in registry.digests.slots(in: bucket) {
                if size >= bytesMax { break buckets }
                let instance = registry[slot]
                compare(instance.key, version: instance.version, digest: instance.digest) {
                    record(at: slot, now)
                }
            }
            differences.bucketCount += 1
        }
        let compared = Set(entries.buckets.prefix(differences.bucketCount))
        for entry in entries.instances
        where compared.contains(registry.bucket(of: entry.key)) && !registry.holds(entry.key) {
            let eviction = withEvictions ? removals.eviction(of: entry.key, at: now) : nil
            let known = [record(of: entry.key, at: now), eviction].compactMap(\.self)
            if let removal = known.first(where: { $0.version >= entry.version }) {
                differences.records.append(removal)
            } else {
                differences.wanted.append(entry.key)
            }
        }
        return differences
    }

    /// The records of instances that do not pass, and the crash reports. In case they do not all
    /// fit, each response begins at another place.
    private func unwellRecords(bytesMax: Int, at now: Instant) -> [Record] {
        var (records, size) = ([Record](), 0)
        let count = max(1, checks.entries.count)
        let start = Int(ByteHash.join(UInt64(bitPattern: now.nanoseconds), 1) >> 33) % count
        for var range in [start..<count, 0..<start] {
            while size < bytesMax, let index = checks.unwell.first(from: range.lowerBound),
                range.contains(index)
            {
                records.append(record(at: checks[index].slot, now))
                size += records[records.count - 1].sizeEstimate
                range = index + 1..<range.upperBound
            }
        }
        for slot in crashReports.slots where size < bytesMax {
            guard let record = record(of: registry[slot].key.health, at: now) else { continue }
            records.append(record)
            size += record.sizeEstimate
        }
        return records
    }
}
