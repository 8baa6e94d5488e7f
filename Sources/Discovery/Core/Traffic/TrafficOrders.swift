/// The traffic orders that this node knows: those in force, and those that have ended.
struct TrafficOrders {
    struct Held {
        let record: Record
        let subject: TrafficOrder.Subject
        let order: TrafficOrder
        let begin: Beginning
        var isOn: Bool

        /// When the order ends. After its end: when it is forgotten.
        var nextEnd: Instant? {
            order.length == TrafficOrder.endless
                ? nil : begin.instant.addingSaturated(isOn ? order.length : order.lifetime)
        }

        func record(at now: Instant) -> Record { begin.dating(record, at: now) }
    }

    /// Orders about many apps have buckets and a limit of their own, which no team can use up.
    static let bucketCount = 256
    private static let generalBucketCount = 128
    static let countMax = 20_000
    /// The orders of one app, with those that have ended.
    static let perAppMax = 100
    /// Half of what anti-entropy can compare.
    private static let bucketBytesMax = 64 * 1024

    /// By the first two fields of the key, so an app's orders lie together.
    private var buckets = [[AppKey: [Held]]](repeating: [:], count: bucketCount)
    private(set) var digests = [UInt64](repeating: 0, count: bucketCount)
    /// By bucket: the bytes that its keys take in a message.
    private(set) var keyBytes = [Int](repeating: 0, count: bucketCount)
    private var counts = (ofApps: 0, general: 0)
    private var evacuationCount = 0
    /// The count and the `keyBytes` of the orders about single apps that each author has given.
    private var countsByAuthor: [[UInt8]: Int] = [:]
    private var keyBytesByAuthor = [[[UInt8]: Int]](repeating: [:], count: bucketCount)
    private(set) var countsInForce: [TrafficOrder.Subject.Kind: Int] = [:]
    private(set) var evacuations = Evacuations()
    /// No order ends, or is forgotten, before this.
    private(set) var nextEnd: Instant?
    /// The keys that have changed, for the store.
    var changes = ChangedKeys()

    @inline(__always)
    var isEmpty: Bool { counts.ofApps == 0 && counts.general == 0 }
    var count: Int { counts.ofApps + counts.general }
    var digest: UInt64 { digests.reduce(0, ^) }
    /// Whether an evacuation is in force, or may have been lately.
    var knowsEvacuations: Bool { evacuationCount > 0 }

    static func bucket(of key: InstanceKey) -> Int {
        bucket(of: key.app, isGeneral: TrafficOrder.Subject(key)?.app == nil)
    }

    private static func bucket(of group: AppKey, isGeneral: Bool) -> Int {
        let hash = Int(ByteHash.common.wide(group.packed.span) >> 1)
        return isGeneral
            ? hash % generalBucketCount
            : generalBucketCount + hash % (bucketCount - generalBucketCount)
    }

    // MARK: Reading

    subscript(key: InstanceKey) -> Held? {
        isEmpty ? nil : buckets[Self.bucket(of: key)][key.app]?.first { $0.record.key == key }
    }

    func held(of app: AppKey) -> [Held] {
        counts.ofApps == 0 ? [] : buckets[Self.bucket(of: app, isGeneral: false)][app] ?? []
    }

    /// The spill-over that holds for the app.
    func spillOver(of app: AppKey) -> Held? {
        if let own = held(of: app).first(where: { $0.isOn && $0.subject.kind == .spillOver }) {
            return own
        }
        guard countsInForce[.envSpillOver] != nil, !Evacuations.isExempt(app.packed.span) else {
            return nil
        }
        let held = self[TrafficOrder.Subject.envSpillOver(app.packed.copy(app.env)).key]
        return held?.isOn == true ? held : nil
    }

    /// Sorted, so that each run of a simulation has the same order.
    func held(inBucket bucket: Int) -> [Held] {
        buckets[bucket].values.joined().sorted {
            $0.record.key.packed.precedes($1.record.key.packed)
        }
    }

    var all: [Held] {
        isEmpty ? [] : buckets.indices.filter { keyBytes[$0] > 0 }.flatMap(held(inBucket:))
    }
    var keys: [InstanceKey] { all.map(\.record.key) }

    /// What an order about the subject has to be newer than.
    func rivals(of subject: TrafficOrder.Subject) -> [Held] {
        guard let app = subject.app else { return self[subject.key].map { [$0] } ?? [] }
        return held(of: app).filter { $0.subject == subject || $0.subject.kind == .schedule }
    }

    /// `author`: nil for an order that some node has accepted. Such orders get twice the room,
    /// because nodes that could not talk may each have filled it, and must still agree.
    func hasRoom(for subject: TrafficOrder.Subject, by author: [UInt8]?) -> Bool {
        let factor = author == nil ? 2 : 1
        let (bucket, old) = (Self.bucket(of: subject.key), self[subject.key])
        let freeBytes = factor * Self.bucketBytesMax - keyBytes[bucket]
        guard let app = subject.app else {
            return old != nil || freeBytes > 0 && counts.general < factor * Self.countMax
        }
        // An author gets no more than stays free (a dynamic threshold), so others find room.
        let ownCount = author.flatMap { countsByAuthor[$0] } ?? 0
        let ownBytes = author.flatMap { keyBytesByAuthor[bucket][$0] } ?? 0
        let hasShare = ownBytes < freeBytes && ownCount < factor * Self.countMax - counts.ofApps
        // The end of a schedule takes the place of its rules.
        let replaced = held(of: app).filter { subject.kind == .schedule || $0.subject == subject }
        if replaced.isEmpty { return hasShare && held(of: app).count < factor * Self.perAppMax }
        // Replacing another author's order takes no room, but frees that author's share.
        return hasShare || ownCount < Self.perAppMax
            || replaced.contains { $0.order.author == author }
    }

    // MARK: Changing

    /// The record must be newer than its `rivals`.
    mutating func put(
        _ record: Record, _ subject: TrafficOrder.Subject, _ order: TrafficOrder,
        from begin: Beginning, at now: Instant
    ) {
        remove(record.key)
        if case .schedule(let app) = subject {
            for old in held(of: app) where old.record.version <= record.version {
                remove(old.record.key)
            }
        }
        add(
            Held(
                record: record, subject: subject, order: order, begin: begin,
                isOn: now - begin.instant < order.length))
    }

    /// Corrects the versions above `limit`, which a wrong clock has made. Returns their keys.
    mutating func restamp(after limit: Int64, _ corrected: (Int64) -> Int64) -> [InstanceKey] {
        all.filter { $0.record.version > limit }.compactMap { old in
            var record = old.record
            record.version = corrected(record.version)
            remove(record.key)
            // The end of its app's schedule may now be the later order.
            let ends = rivals(of: old.subject).map(\.record.version).filter { $0 <= limit }
            if ends.contains(where: { $0 >= record.version }) { return nil }
            add(
                Held(
                    record: record, subject: old.subject, order: old.order, begin: old.begin,
                    isOn: old.isOn))
            return record.key
        }
    }

    /// Ends the orders whose time is over, and returns their subjects. Forgets those that nobody
    /// has to remember.
    mutating func end(at now: Instant) -> [TrafficOrder.Subject] {
        guard nextEnd ?? .max <= now else { return [] }
        var due: [Held] = []
        nextEnd = nil
        for held in buckets.lazy.flatMap({ $0.values.joined() }) {
            guard let end = held.nextEnd else { continue }
            if end <= now { due.append(held) } else { nextEnd = earlier(nextEnd, end) }
        }
        due.sort { $0.record.key.packed.precedes($1.record.key.packed) }
        for var held in due {
            remove(held.record.key)
            held.isOn = false
            if held.nextEnd ?? .max > now { add(held) }
        }
        return due.filter(\.isOn).map(\.subject)
    }

    private mutating func add(_ held: Held) {
        let key = held.record.key
        buckets[Self.bucket(of: key)][key.app, default: []].append(held)
        nextEnd = earlier(nextEnd, held.nextEnd)
        count(held, by: 1)
    }

    private mutating func remove(_ key: InstanceKey) {
        guard let old = self[key] else { return }
        let (bucket, group) = (Self.bucket(of: key), key.app)
        buckets[bucket][group]?.removeAll { $0.record.key == key }
        if buckets[bucket][group]?.isEmpty == true { buckets[bucket][group] = nil }
        count(old, by: -1)
    }

    private mutating func count(_ held: Held, by difference: Int) {
        let key = held.record.key
        let bucket = Self.bucket(of: key)
        digests[bucket] ^= held.begin.digest(of: held.record)
        let bytes = difference * (key.packed.count + 16)
        keyBytes[bucket] += bytes
        if held.subject.evacuatedZone != nil { evacuationCount += difference }
        changes.append(key)
        if held.subject.app == nil {
            counts.general += difference
        } else {
            counts.ofApps += difference
            countsByAuthor.add(difference, to: held.order.author)
            keyBytesByAuthor[bucket].add(bytes, to: held.order.author)
        }
        guard held.isOn else { return }
        countsInForce.add(difference, to: held.subject.kind)
        let evacuation = Evacuations.Evacuation(key: key, since: held.order.since)
        evacuations.set(difference > 0 ? evacuation : nil, of: held.subject)
    }
}

extension Dictionary where Value == Int {
    /// Counts, and keeps no key whose count is 0.
    mutating func add(_ difference: Int, to key: Key) {
        let sum = self[key, default: 0] + difference
        self[key] = sum == 0 ? nil : sum
    }
}
