/// How a difference between two nodes is found and settled. The nodes compare one sum of all that
/// they hold. If it differs, they compare the sums of all parts, then the keys and versions in the
/// parts that differ. A starting node differs in everything, so it learns all instances in the same
/// way.

/// A question that a peer has not answered yet.
struct Question {
    enum Kind {
        /// Asks whether the peer is reachable.
        case greeting
        case sums
        /// Asks what differs in the next parts of the peer's `comparison`.
        case entries
    }

    let call: UInt64
    let kind: Kind
}

/// The progress of a comparison with a peer. While this node merges one answer, the next one is on
/// its way.
struct Comparison {
    /// Whether this node knows all instances when the comparison ends. False in two cases: the peer
    /// has just started and may lack some itself, or parts were too large to be compared.
    var isComplete: Bool
    /// The parts that differ and are still to be settled. The next one is at the end.
    var parts: [UInt16]
    /// Records from the peer that this node has not merged yet.
    var records = Queue<Record>()
    /// Set if the peer's answer had no room for one whole part: this node's sum of the part before
    /// it merged those records.
    var interrupted: UInt64?
    /// Instances that differed and were not brought to this node.
    var divergent = 0
    /// How many records this node has taken over.
    var learned = 0
}

extension Node {
    // MARK: Asking

    /// Asks the peer whether it holds the same as this node. A peer that is no target is only asked
    /// whether it is reachable, unless this node is starting, or misses a node: the usual ways may
    /// be broken then. A missed Go node is pinged first: it is compared by a fetch of everything,
    /// and the long time-out of that would put off the reunion.
    mutating func ask(_ peer: Int, at now: Moment) {
        let interval = cluster.settings.comparisonInterval
        let next = now.monotonic.addingSaturated(cluster.random.jittered(interval, downTo: 80))
        let isMissedGoNode = cluster.peers[peer].isGoNode && cluster.peers[peer].isMissed
        let isCompared =
            cluster.joining != nil || (cluster.peers[peer].target != nil && !isMissedGoNode)
            || (cluster.peers[peer].isCurrentRelease && cluster.peers.contains(where: \.isMissed))
        let kind = isCompared ? Question.Kind.sums : .greeting
        let exchange: Exchange =
            isCompared
            ? .compare(sum: total(in: cluster.peers[peer].version))
            : .changes(Changes(isSameZone: cluster.peers[peer].zone == settings.zone))
        if isCompared { cluster.peers[peer].statistics.comparisons += 1 }
        // Comparisons cover neither verdicts nor renewals. The peer may know of renewals that this
        // node was never told of.
        if cluster.peers[peer].target != nil {
            resendVerdicts(to: peer, at: now.monotonic)
            resendHeartbeats(to: peer, at: now.monotonic)
        }
        ask(peer, about: leases.late, at: now.monotonic)
        let question = Question(call: call(peer, exchange), kind: kind)
        cluster.peers[peer].asked(question, next: next, at: now.monotonic)
    }

    /// Asks a peer whether it is reachable, unless something else shows that. Only the response to
    /// changes says whether the peer can call this node, so other responses do not do for long.
    mutating func ping(_ peer: Int, ifSilentFor interval: Int64, at now: Int64) {
        guard cluster.peers[peer].question == nil, cluster.peers[peer].comparison == nil,
            now - (cluster.peers[peer].lastAnswered ?? now) >= interval
                || now - (cluster.peers[peer].lastChangesReply ?? now) >= 3 * interval
        else { return }
        let changes = Changes(isSameZone: cluster.peers[peer].zone == settings.zone)
        cluster.peers[peer].question = Question(
            call: call(peer, .changes(changes)), kind: .greeting)
    }

    /// Fetches the instances that do not pass at the peer, if its evidence differs. Silence and
    /// crashes are in no digest, so they are always fetched at a start, and from a peer that cannot
    /// call this node to tell of them.
    private func healthParts(of peer: Int, differs: Bool) -> [UInt16] {
        let isWanted = differs || isJoining || cluster.peers[peer].missesThisNode
        return isWanted && cluster.peers[peer].isCurrentRelease ? [registry.healthPart] : []
    }

    /// The states of checks have a bucket of their own, which version 1 lacks.
    private func total(in version: ExchangeVersion) -> UInt64 {
        registry.total ^ (version == .v1 ? 0 : checks.digest)
    }

    mutating func answered(
        _ question: Question, by peer: Int, _ reply: ExchangeReply, at now: Moment
    ) {
        switch (question.kind, reply) {
        case (.sums, .same(let isComplete)):
            cluster.peers[peer].statistics.skipped = 0
            cluster.peers[peer].comparison = Comparison(
                isComplete: isComplete, parts: healthParts(of: peer, differs: false))
        case (.sums, .sums(let sums, let isComplete)) where registry.canCompare(sums):
            let digest = sums.dropFirst(registry.bucketCount).first
            let healthDiffers = digest != nil && digest != checks.digest
            if healthDiffers { resendHealth(to: peer, at: now.monotonic) }
            // A starting node asks all configured nodes, but learns from one at a time.
            if isAnotherTelling(than: peer) { return }
            cluster.peers[peer].statistics.skipped = 0
            cluster.peers[peer].comparison = Comparison(
                isComplete: isComplete,
                parts: healthParts(of: peer, differs: healthDiffers)
                    + registry.parts(differingFrom: sums))
        // An answer that waited while this process was stopped is too old to be merged.
        case (.entries, .entries(let differences)) where inputAge == 0:
            take(differences, from: peer, at: now)
        case (.entries, .entries), (.entries, .later):
            cluster.peers[peer].comparison = nil
            resumeLearning(at: now.monotonic)
        // The peer is overloaded. A starting node asks again until its deadline.
        case (.sums, .later) where cluster.peers[peer].node != nil:
            resumeLearning(at: now.monotonic)
        case (.greeting, _): break
        // A node that cannot answer now, or a Go node between two comparisons.
        case (.sums, _), (.entries, _): stopWaiting(for: peer, at: now.monotonic)
        }
    }

    private mutating func take(_ differences: Differences, from peer: Int, at now: Moment) {
        guard var comparison = cluster.peers[peer].comparison else {
            return resumeLearning(at: now.monotonic)
        }
        comparison.divergent += differences.wanted.count + differences.skipped
        comparison.parts.removeLast(min(differences.partCount, comparison.parts.count))
        if differences.partCount == 0, let part = comparison.parts.last {
            comparison.interrupted = registry.sum(of: part)
        }
        comparison.records.append(contentsOf: differences.records)
        cluster.peers[peer].comparison = comparison
        noteSkipped(differences.skipped, of: peer, at: now)
        for key in differences.wanted.prefix(Node.wantedMax) {
            repair(key, at: peer, now.monotonic)
        }
    }

    /// Merges some of the records that the peer has sent. Then asks for more, or ends the
    /// comparison.
    mutating func proceed(with peer: Int, at now: Moment) {
        guard cluster.peers[peer].comparison != nil else { return }
        mergeNext(of: peer, at: now)
        guard cluster.peers[peer].question == nil, let comparison = cluster.peers[peer].comparison,
            comparison.records.isEmpty
                || (comparison.records.count <= Node.recordsWaitingMax
                    && comparison.interrupted == nil)
        else { return }
        settle(comparison, with: peer, at: now)
    }

    /// So many records of a comparison are remembered as events. With more of them, a node was
    /// away, and they would displace everything else.
    private static let eventsLearnedMax = 100
    /// Merging so many records takes some 2 ms, and clients wait that long. All peers share them.
    private static let mergesPerStepMax = 512
    /// More keys than one question names. A peer that wants more is false, and would take up the
    /// node for long.
    private static let wantedMax = 16_384
    /// About two answers. While more records wait to be merged, the next answer is not asked for.
    private static let recordsWaitingMax = 8_192

    private mutating func mergeNext(of peer: Int, at now: Moment) {
        let peersWithRecords = cluster.peers.count { $0.comparison?.records.isEmpty == false }
        let countMax = max(1, Node.mergesPerStepMax / max(1, peersWithRecords))
        var count = 0
        while count < countMax,
            let record = cluster.peers[peer].comparison?.records.popFirst()
        {
            count += 1
            isLearning = (cluster.peers[peer].comparison?.learned ?? 0) > Node.eventsLearnedMax
            defer { isLearning = false }
            switch merge(record, at: now) {
            case .taken:
                if cluster.peers[peer].isGoNode { overruleGoNode(record.key, at: now) }
                cluster.peers[peer].statistics.repairs += 1
                cluster.peers[peer].comparison?.learned += 1
            // The peer learns of an eviction by its own comparison.
            case .stale(let newer) where newer.kind != .evicted:
                repair(record.key, at: peer, now.monotonic)
            case .stale, .same: break
            case .refused: cluster.peers[peer].comparison?.divergent += 1
            }
        }
    }

    private mutating func repair(_ key: InstanceKey, at peer: Int, _ now: Int64) {
        guard cluster.peers[peer].target != nil else { return }
        cluster.peers[peer].statistics.repairs += 1
        cluster.peers[peer].outbox.append(key, since: now)
    }

    /// Asks for the next parts, or ends the comparison.
    private mutating func settle(_ comparison: Comparison, with peer: Int, at now: Moment) {
        var comparison = comparison
        // If merging has not changed the part, the peer would send the same again. So the part is
        // left out.
        if let sum = comparison.interrupted, let part = comparison.parts.last {
            if registry.sum(of: part) == sum { comparison.parts.removeLast() }
            comparison.interrupted = nil
        }
        dropLargeParts(from: &comparison, at: now.monotonic)
        let hasRoom = cluster.peers[peer].outbox.writeCount < cluster.settings.outboxMax / 2
        if !comparison.parts.isEmpty, hasRoom {
            let entries = entries(in: comparison.parts, at: now.monotonic)
            let call = call(peer, .entries(entries))
            cluster.peers[peer].question = Question(call: call, kind: .entries)
            cluster.peers[peer].comparison = comparison
            return
        }
        cluster.peers[peer].comparison = comparison
        if !comparison.records.isEmpty { return }
        cluster.peers[peer].comparison = nil
        cluster.peers[peer].statistics.divergent = comparison.divergent
        // The outbox is at least half full. What the peer wants has to be sent first.
        if !hasRoom { cluster.peers[peer].askSoon(at: now.monotonic + Duration.second) }
        if comparison.parts.isEmpty, comparison.isComplete {
            finishLearning(at: now)
        } else {
            stopWaiting(for: peer, at: now.monotonic)
        }
    }

    /// What this node holds in the last of these parts: as many parts as fit into one message.
    private func entries(in parts: [UInt16], at now: Int64) -> Entries {
        var entries = Entries()
        var size = 0
        for part in parts.reversed() where size < cluster.settings.entriesBytesMax {
            entries.parts.append(part)
            size += 2 + registry.keyBytes(in: part)
            for drain in registry.drains(in: part, at: now) {
                entries.instances.append(
                    Entries.Entry(key: drain.key, version: drain.version, digest: drain.digest))
            }
            for slot in registry.sums.slots(in: part) {
                let instance = registry.instance(at: slot)
                entries.instances.append(
                    Entries.Entry(
                        key: instance.key, version: instance.version, digest: instance.digest))
            }
        }
        return entries
    }

    /// Leaves out parts that are too large for a message. Clients can choose names that all fall
    /// into one part.
    private mutating func dropLargeParts(from comparison: inout Comparison, at now: Int64) {
        let bytesMax = cluster.settings.partBytesMax
        let large = comparison.parts.filter { registry.keyBytes(in: $0) > bytesMax }
        guard let first = large.first else { return }
        comparison.parts.removeAll { large.contains($0) }
        comparison.isComplete = false
        if limitNotes.admits("part", at: now) {
            let bytes = registry.keyBytes(in: first)
            effects.append(.note(.partTooLarge(bytes: bytes, bytesMax: bytesMax)))
        }
    }

    private mutating func noteSkipped(_ count: Int, of peer: Int, at now: Moment) {
        cluster.peers[peer].statistics.skipped += count
        if count > 0, limitNotes.admits("skipped", at: now.monotonic) {
            effects.append(.note(.recordsSkipped(cluster.peers[peer].address, count: count)))
        }
    }

    // MARK: Answering

    func compare(with sum: UInt64, in version: ExchangeVersion, at now: Moment) -> ExchangeReply {
        let isComplete =
            protectedUntil == nil && cluster.completeFrom <= now.monotonic
            && !isBehindStop(at: now.monotonic)
        if sum == total(in: version) { return .same(isComplete: isComplete) }
        return .sums(
            registry.partSums + (version == .v1 ? [] : [checks.digest]), isComplete: isComplete)
    }

    /// Returns what the other node lacks, or holds in an older version, in the parts that it asks
    /// about. Goes part by part until the answer is full.
    func differences(from entries: Entries, at now: Moment) -> Differences {
        var theirs: [InstanceKey: Entries.Entry] = [:]
        for entry in entries.instances { theirs[entry.key] = entry }
        var differences = Differences()
        var size = 0
        parts: for part in entries.parts {
            if part == registry.healthPart {
                let room = cluster.settings.replyBytesMax - size
                if room <= 0 { break }
                differences.records += unwellRecords(bytesMax: room, at: now.monotonic)
                size = cluster.settings.replyBytesMax
            }
            for drain in registry.drains(in: part, at: now.monotonic) {
                let told = theirs[drain.key]
                if told?.digest == drain.digest { continue }
                if let told, told.version > drain.version {
                    differences.wanted.append(drain.key)
                } else {
                    differences.records.append(drain)
                    size += drain.sizeEstimate
                }
            }
            for slot in registry.sums.slots(in: part) {
                if size >= cluster.settings.replyBytesMax { break parts }
                let instance = registry.instance(at: slot)
                let told = theirs[instance.key]
                if told?.digest == instance.digest { continue }
                if let told, told.version > instance.version {
                    differences.wanted.append(instance.key)
                    continue
                }
                let record = record(at: slot, now.monotonic)
                differences.records.append(record)
                size += record.sizeEstimate
            }
            differences.partCount += 1
        }
        let compared = Set(entries.parts.prefix(differences.partCount))
        for entry in entries.instances {
            guard compared.contains(registry.part(of: entry.key)), !registry.holds(entry.key)
            else { continue }
            if let removal = removal(of: entry, at: now) {
                differences.records.append(removal)
            } else {
                differences.wanted.append(entry.key)
            }
        }
        return differences
    }
}
