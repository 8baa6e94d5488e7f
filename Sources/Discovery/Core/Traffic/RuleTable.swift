/// The drains and traffic rules that this node knows: those in force, and those that have ended and
/// are still remembered.
struct RuleTable {
    struct Entry {
        var record: Record
        let subject: OperatorRule.Subject
        fileprivate(set) var rule: OperatorRule
        let begin: RuleStart
        var isOn: Bool

        /// When the rule ends. After its end: when it is forgotten.
        var nextEnd: Instant? {
            rule.length == OperatorRule.endless
                ? nil : begin.instant.addingSaturated(isOn ? rule.length : rule.lifetime)
        }

        /// The digest by which anti-entropy compares the entry.
        var digest: UInt64 { begin.digest(of: record) }

        func record(at now: Instant) -> Record { begin.dating(record, at: now) }
    }

    /// The entries that a look-up goes through: one drain, or the traffic rules whose keys have the
    /// same first two fields.
    private enum Group: Hashable {
        case drain(InstanceKey)
        case app(AppKey)
    }

    /// What two nodes compare as one digest.
    struct Bucket {
        fileprivate(set) var digest: UInt64 = 0
        /// The bytes that the bucket's keys take in a message.
        fileprivate(set) var keyBytes = 0
        /// The same for the rules about single apps, by author.
        fileprivate var keyBytesByAuthor: [[UInt8]: Int] = [:]
        /// No rule of the bucket ends, or is forgotten, before this time.
        fileprivate var nextEnd: Instant?
    }

    /// The buckets of traffic rules come first: schedules, spill-overs and evacuations, then splits
    /// and warm-ups. The lower half of each range is for rules about many apps.
    static let trafficBuckets = 0..<512
    static let steeringBuckets = 0..<256
    static let shapingBuckets = 256..<512
    /// Each range has a digest of its own in a comparison.
    static let comparedRanges = [steeringBuckets, shapingBuckets]
    static let drainBucket = trafficBuckets.upperBound
    /// The limits count the rules that have ended too. Half of the drains may be in force.
    static let drainsMax = 2_000
    static let countMax = 20_000
    static let perAppMax = 100
    /// With more drains none is prolonged, so that new drains find room.
    static let prolongedMax = 500
    /// Half of what anti-entropy can compare.
    static let bucketBytesMax = 64 * 1024

    private(set) var buckets = [Bucket](repeating: Bucket(), count: drainBucket + 1)
    /// By bucket. Sorted where their order would matter.
    private var groups = [[Group: [Entry]]](repeating: [:], count: drainBucket + 1)
    /// Drains, rules for one app and rules for many apps each have their own buckets and their own
    /// limit, so no team can use up the room for drains or for evacuations.
    private var counts = (drains: 0, oneApp: 0, manyApps: 0, exclusions: 0, shaping: 0)
    /// How many rules about single apps each author has given.
    private var countsByAuthor: [[UInt8]: Int] = [:]
    private(set) var countsInForce: [OperatorRule.Subject.Kind: Int] = [:]
    private(set) var evacuations = EvacuationIndex()
    /// No rule ends, or is forgotten, before this time.
    private(set) var nextEnd: Instant?
    /// The keys that have changed, for the store.
    var changes = ChangedKeys()

    @inline(__always)
    var hasDrains: Bool { counts.drains > 0 }
    var drainCount: Int { counts.drains }
    @inline(__always)
    var hasTrafficRules: Bool { trafficRuleCount > 0 }
    @inline(__always)
    var trafficRuleCount: Int { counts.oneApp + counts.manyApps }
    /// Whether an evacuation or a split is in force, or may have been lately.
    var knowsExclusions: Bool { counts.exclusions > 0 }

    func digests(in range: Range<Int>) -> [UInt64] { buckets[range].map(\.digest) }

    func digest(of range: Range<Int>) -> UInt64 { buckets[range].reduce(0) { $0 ^ $1.digest } }

    static func bucket(of key: InstanceKey) -> Int {
        if key.isDrain { return drainBucket }
        let subject = OperatorRule.Subject(key)
        let range = subject?.kind.isShaping == true ? shapingBuckets : steeringBuckets
        return bucket(of: key.app, isOneApp: subject?.app != nil, in: range)
    }

    private static func bucket(of group: AppKey, isOneApp: Bool, in range: Range<Int>) -> Int {
        let half = range.count / 2
        let place = Int(ByteHash.common.wide(group.packed.span) >> 1) % half
        return range.lowerBound + place + (isOneApp ? half : 0)
    }

    private static func group(of key: InstanceKey) -> Group {
        key.isDrain ? .drain(key) : .app(key.app)
    }

    // MARK: Reading

    subscript(key: InstanceKey) -> Entry? {
        guard key.isDrain ? hasDrains : hasTrafficRules else { return nil }
        return groups[Self.bucket(of: key)][Self.group(of: key)]?.first { $0.record.key == key }
    }

    /// The instance's drain, in force or remembered.
    @inline(__always)
    func drain(of instance: InstanceKey) -> Entry? { hasDrains ? self[instance.drain] : nil }

    @inline(__always)
    func isDrained(_ instance: InstanceKey) -> Bool {
        hasDrains && drain(of: instance)?.isOn == true
    }

    /// The shares, the spill-over and the end of the app's schedule.
    func entries(of app: AppKey) -> [Entry] { entries(of: app, in: Self.steeringBuckets) }

    private func entries(of app: AppKey, in range: Range<Int>) -> [Entry] {
        if counts.oneApp == 0 { return [] }
        return groups[Self.bucket(of: app, isOneApp: true, in: range)][.app(app)] ?? []
    }

    /// The rules of the subject's app that share its bucket.
    func siblings(of subject: OperatorRule.Subject) -> [Entry]? {
        let range = subject.kind.isShaping ? Self.shapingBuckets : Self.steeringBuckets
        return subject.app.map { entries(of: $0, in: range) }
    }

    func split(of app: AppKey) -> Entry? { shaping(.split, of: app) }

    /// The warm-up that holds for the app: its own, or else that of its env.
    func warmUp(of app: AppKey) -> Entry? {
        shaping(.warmUp, of: app) ?? (counts.shaping == 0 ? nil : envRule(.envWarmUp, of: app))
    }

    private func shaping(_ kind: OperatorRule.Subject.Kind, of app: AppKey) -> Entry? {
        if counts.shaping == 0 { return nil }
        return entries(of: app, in: Self.shapingBuckets).first {
            $0.isOn && $0.subject.kind == kind
        }
    }

    /// The spill-over that holds for the app: its own, or else that of its env.
    func spillOver(of app: AppKey) -> Entry? {
        let own = entries(of: app).first { $0.isOn && $0.subject.kind == .spillOver }
        return own ?? envRule(.envSpillOver, of: app)
    }

    private func envRule(_ kind: OperatorRule.Subject.Kind, of app: AppKey) -> Entry? {
        guard countsInForce[kind] != nil, !EvacuationIndex.isInternal(app.packed.span) else {
            return nil
        }
        let env = app.packed.copy(app.env)
        let subject: OperatorRule.Subject =
            kind == .envWarmUp ? .envWarmUp(env) : .envSpillOver(env)
        return self[subject.key].flatMap { $0.isOn ? $0 : nil }
    }

    /// In the order of their keys.
    func entries(inBucket bucket: Int) -> [Entry] { groups[bucket].values.joined().sortedByKey() }

    var drains: [Entry] { entries(inBucket: Self.drainBucket) }
    var trafficRules: [Entry] {
        hasTrafficRules ? Self.trafficBuckets.flatMap(entries(inBucket:)) : []
    }
    var all: [Entry] { drains + trafficRules }

    /// The keys of the app's instances that are drained, registered or not, in ascending order.
    func drainedInstances(of app: AppKey) -> [InstanceKey] {
        groups[Self.drainBucket].values.joined()
            .filter { $0.isOn && $0.record.key.packed.starts(with: app.packed) }
            .sortedByKey().map(\.record.key.instance)
    }

    /// The entries that a rule about the subject has to be newer than.
    func rivals(of subject: OperatorRule.Subject) -> [Entry] {
        guard let all = siblings(of: subject) else { return self[subject.key].map { [$0] } ?? [] }
        return all.filter { $0.subject == subject || $0.subject.kind == .schedule }
    }

    /// `author`: nil for a rule that some node has accepted already. Such rules get twice the room,
    /// because both sides of a partition may have filled the table, and must agree afterwards.
    func hasRoom(for subject: OperatorRule.Subject, by author: [UInt8]?) -> Bool {
        let factor = author == nil ? 2 : 1
        let (bucket, isKnown) = (buckets[Self.bucket(of: subject.key)], self[subject.key] != nil)
        if subject.kind == .drain { return isKnown || counts.drains < factor * Self.drainsMax }
        let freeBytes = factor * Self.bucketBytesMax - bucket.keyBytes
        guard let all = siblings(of: subject) else {
            return isKnown || freeBytes > 0 && counts.manyApps < factor * Self.countMax
        }
        // An author gets no more than stays free (a dynamic threshold), so others find room.
        let ownCount = author.flatMap { countsByAuthor[$0] } ?? 0
        let ownBytes = author.flatMap { bucket.keyBytesByAuthor[$0] } ?? 0
        let hasShare = ownBytes < freeBytes && ownCount < factor * Self.countMax - counts.oneApp
        // The end of a schedule takes the place of the schedule's rules.
        let replaced = all.filter { subject.kind == .schedule || $0.subject == subject }
        if replaced.isEmpty { return hasShare && all.count < factor * Self.perAppMax }
        // Replacing another author's rule takes no room, but frees that author's share.
        return hasShare || ownCount < Self.perAppMax
            || replaced.contains { $0.rule.author == author }
    }

    // MARK: Changing

    /// The record must be newer than its `rivals`.
    mutating func put(
        _ record: Record, _ subject: OperatorRule.Subject, _ rule: OperatorRule,
        from begin: RuleStart, at now: Instant
    ) {
        remove(record.key)
        if case .schedule(let app) = subject {
            for old in entries(of: app) where old.record.version <= record.version {
                remove(old.record.key)
            }
        }
        let isOn = now - begin.instant < rule.length
        add(Entry(record: record, subject: subject, rule: rule, begin: begin, isOn: isOn))
    }

    /// Corrects the versions above `limit`, which a wrong clock has made. Returns their keys.
    mutating func restamp(after limit: RecordVersion, _ corrected: (RecordVersion) -> RecordVersion)
        -> [InstanceKey]
    {
        all.filter { $0.record.version > limit }.compactMap { old in
            var entry = old
            entry.record.version = corrected(old.record.version)
            if old.subject.kind.isShaping {
                entry.rule.since = min(old.rule.since, entry.record.version)
                entry.record.kind = .rule(entry.rule)
            }
            remove(old.record.key)
            // The end of the app's schedule may now be the later rule.
            let ends = rivals(of: old.subject).map(\.record.version).filter { $0 <= limit }
            if ends.contains(where: { $0 >= entry.record.version }) { return nil }
            add(entry)
            return old.record.key
        }
    }

    /// Ends the rules whose length is over, and forgets those whose lifetime is. Returns both as
    /// they were before.
    mutating func expire(at now: Instant) -> [Entry] {
        guard nextEnd ?? .max <= now else { return [] }
        var due: [Entry] = []
        for bucket in buckets.indices where buckets[bucket].nextEnd ?? .max <= now {
            let entries = groups[bucket].values.joined()
            due += entries.filter { $0.nextEnd ?? .max <= now }
            buckets[bucket].nextEnd = entries.compactMap(\.nextEnd).filter { $0 > now }.min()
        }
        nextEnd = buckets.compactMap(\.nextEnd).min()
        due = due.sortedByKey()
        for var entry in due {
            remove(entry.record.key)
            entry.isOn = false
            if entry.nextEnd ?? .max > now { add(entry) }
        }
        return due
    }

    private mutating func add(_ entry: Entry) {
        let bucket = Self.bucket(of: entry.record.key)
        groups[bucket][Self.group(of: entry.record.key), default: []].append(entry)
        buckets[bucket].nextEnd = earlier(buckets[bucket].nextEnd, entry.nextEnd)
        nextEnd = earlier(nextEnd, entry.nextEnd)
        count(entry, in: bucket, by: 1)
    }

    private mutating func remove(_ key: InstanceKey) {
        guard let old = self[key] else { return }
        let (bucket, group) = (Self.bucket(of: key), Self.group(of: key))
        groups[bucket][group]?.removeAll { $0.record.key == key }
        if groups[bucket][group]?.isEmpty == true { groups[bucket][group] = nil }
        count(old, in: bucket, by: -1)
    }

    private mutating func count(_ entry: Entry, in bucket: Int, by difference: Int) {
        let key = entry.record.key
        let bytes = difference * (key.packed.count + 16)
        buckets[bucket].digest ^= entry.digest
        buckets[bucket].keyBytes += bytes
        changes.append(key)
        if entry.subject.kind == .drain {
            counts.drains += difference
        } else if entry.subject.app == nil {
            counts.manyApps += difference
        } else {
            counts.oneApp += difference
            countsByAuthor.add(difference, to: entry.rule.author)
            buckets[bucket].keyBytesByAuthor.add(bytes, to: entry.rule.author)
        }
        if entry.subject.evacuatedZone != nil || entry.subject.kind == .split {
            counts.exclusions += difference
        }
        guard entry.isOn else { return }
        if entry.subject.kind.isShaping { counts.shaping += difference }
        countsInForce.add(difference, to: entry.subject.kind)
        evacuations.update(entry, isOn: difference > 0)
    }
}

extension Sequence<RuleTable.Entry> {
    fileprivate func sortedByKey() -> [Element] {
        sorted { $0.record.key.packed.precedes($1.record.key.packed) }
    }
}

extension Dictionary where Value == Int {
    /// Counts, and keeps no key whose count is 0.
    mutating func add(_ difference: Int, to key: Key) {
        let sum = self[key, default: 0] + difference
        self[key] = sum == 0 ? nil : sum
    }
}
