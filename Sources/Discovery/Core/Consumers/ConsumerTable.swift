/// The consumers that this node has seen within a day. Nothing of it is replicated or stored.
///
/// A consumer that keeps reading is never displaced. Where a quota is full, new consumers are left
/// out, and those that have stopped reading make room for them.
struct ConsumerTable {
    typealias Entry = ConsumerEntry

    /// Parts of the hashes of an entry. A search goes through these, and reads few entries.
    private struct Tags {
        var app: UInt16 = 0
        var name: UInt16 = 0
        var address: UInt16 = 0
    }

    private static let lossBuckets = 1_024

    private let hash: ByteHash
    /// The start of this node, or the last time that a peer has left with its consumers.
    private var began: Instant
    private(set) var entries = PagedArray<Entry?>()
    private var tags: [Tags] = []
    private var vacant: [Int] = []
    /// By the hash of the consumer, and by that of the quota. Never walked.
    private var places: [UInt64: Int] = [:]
    private var usage: [UInt64: Int] = [:]
    /// The next entry that `sweep` looks at.
    private var hand = 0
    /// When a consumer was last left out, by `lossBucket`. No result depends on the table's order.
    private var losses: [Int: Instant] = [:]

    init(hashSeed: UInt64, at now: Instant) { (hash, began) = (ByteHash(seed: hashSeed), now) }

    var count: Int { places.count }

    mutating func noteDeparture(at now: Instant) { began = now }

    // MARK: Reads

    /// `isKnown`: whether an app has instances or has had some lately, or an env has some.
    mutating func note(_ report: ReadReport, at now: Instant, isKnown: (AppKey) -> Bool) {
        for consumer in report.consumers {
            let isKnown = isKnown(consumer.app)
            if report.isUnverified, !isKnown { continue }
            let pool: Entry.Pool =
                report.isUnverified ? .unverified : isKnown ? .knownApp : .unknownApp
            let isTaken = put(
                Entry(
                    consumer: consumer, lastRead: now, weightUse: report.weightUse,
                    needsShape: report.needsShape,
                    zone: report.zone, pool: pool,
                    source: report.source))
            sweep(isTaken ? 4 : 32, at: now)
        }
    }

    private mutating func put(_ entry: Entry) -> Bool {
        let identity = identity(of: entry.consumer)
        if let place = places[identity] {
            let weightUse = max(entries[place]?.weightUse ?? .ignored, entry.weightUse)
            entries[place]?.lastRead = entry.lastRead
            entries[place]?.weightUse = weightUse
            entries[place]?.zone = entry.zone
            if entry.needsShape { entries[place]?.needsShape = true }
            // An app that has got its first instance moves its consumers to the larger quota.
            guard entries[place]?.pool == .unknownApp, entry.pool == .knownApp, hasRoom(for: entry)
            else { return true }
            remove(at: place)
        }
        guard hasRoom(for: entry) else {
            noteLoss(of: entry)
            return false
        }
        if vacant.isEmpty {
            vacant.append(entries.count)
            entries.append(nil)
            tags.append(Tags())
        }
        let (place, machines) = (vacant.removeLast(), entry.consumer.machines.map(Self.tag))
        (entries[place], places[identity]) = (entry, place)
        tags[place] = Tags(
            app: tag(of: entry.consumer.app), name: machines.first ?? 0, address: machines.last ?? 0
        )
        for quota in quotas(of: entry) { usage[quota.key, default: 0] += entry.cost }
        return true
    }

    private mutating func remove(at place: Int) {
        guard let entry = entries[place].take() else { return }
        places[identity(of: entry.consumer)] = nil
        vacant.append(place)
        for quota in quotas(of: entry) { usage.add(-entry.cost, to: quota.key) }
    }

    /// Removes the entries that are a day old, and stopped ones of a quota that is nearly full.
    private mutating func sweep(_ count: Int, at now: Instant) {
        for _ in 0..<min(count, entries.count) {
            hand = (hand + 1) % entries.count
            guard let entry = entries[hand], now - entry.lastRead >= Entry.activeTime else {
                continue
            }
            if now - entry.lastRead < ConsumerReport.lifetime {
                if hasRoom(for: entry, percent: 90) { continue }
                noteLoss(of: entry)
            }
            remove(at: hand)
        }
    }

    // MARK: Quotas

    private func hasRoom(for entry: Entry, percent: Int = 100) -> Bool {
        quotas(of: entry).allSatisfy {
            usage[$0.key, default: 0] + entry.cost <= $0.limit * percent / 100
        }
    }

    /// A client is a principal at an address.
    private func quotas(of entry: Entry) -> [(key: UInt64, limit: Int)] {
        let (pool, consumer) = (entry.pool.rawValue, entry.consumer)
        let principal = ByteHash.join(pool, hash.wide(consumer.client.principal.utf8.span))
        let client = ByteHash.join(principal, entry.source)
        // Without ACLs all clients have the same principal.
        let principalMax = consumer.client.principal.isEmpty ? 80_000 : 40_000
        let app = hash.wide(consumer.app.packed.span)
        return switch entry.pool {
        case .knownApp:
            [
                (pool, 80_000), (principal, principalMax), (client, 2_000),
                (ByteHash.join(client, app), 500),
            ]
        case .unknownApp: [(pool, 10_000), (client, 100)]
        case .unverified: [(pool, 10_000), (client, 5_000), (app, 200)]
        }
    }

    private func identity(of consumer: Consumer) -> UInt64 {
        let client = consumer.client
        return [client.address, client.principal, client.protocolName, consumer.host].reduce(
            hash.wide(consumer.app.packed.span)
        ) { ByteHash.join($0, hash.wide($1.utf8.span)) }
    }

    private static func tag(_ hash: UInt64) -> UInt16 { UInt16(truncatingIfNeeded: hash) }

    private func tag(of app: AppKey) -> UInt16 { Self.tag(hash.wide(app.packed.span)) }

    /// Unknown apps share one bucket, so that a flood of them marks no known app as truncated.
    private func lossBucket(of app: AppKey, isKnown: Bool) -> Int {
        isKnown ? Int(tag(of: app)) % Self.lossBuckets : -1
    }

    private mutating func noteLoss(of entry: Entry) {
        let bucket = lossBucket(of: entry.consumer.app, isKnown: entry.pool != .unknownApp)
        losses[bucket] = max(losses[bucket] ?? .min, entry.lastRead)
    }

    // MARK: Queries

    func page(_ filter: ConsumerFilter, at now: Moment, isKnown: (AppKey) -> Bool) -> ConsumerPage {
        var page = ConsumerPage(
            watchedSince: now.wall - min(now.monotonic - began, ConsumerReport.lifetime))
        let oldest = now.monotonic - ConsumerReport.lifetime
        func collect(_ mayFit: (Tags) -> Bool, _ fits: (Consumer) -> Bool) {
            for place in tags.indices where mayFit(tags[place]) {
                guard let entry = entries[place], entry.lastRead > oldest, fits(entry.consumer)
                else { continue }
                if page.rows.count == ConsumerPage.rowsMax { return page.isTruncated = true }
                let lastRead = now.wall - (now.monotonic - entry.lastRead)
                var row = ConsumerPage.Row(
                    entry.consumer, lastRead: lastRead, weightUse: entry.weightUse, zone: entry.zone
                )
                row.needsShape = entry.needsShape
                page.rows.append(row)
            }
        }
        var lost: [Instant]
        switch filter {
        case .app(let app):
            let all = [app.packed.copy(app.env), []].compactMap { AppKey(env: $0, appid: []) }
            let (apps, wanted) = ([app] + all, ([app] + all).map(tag))
            collect({ wanted.contains($0.app) }, { apps.contains($0.app) })
            lost = all.compactMap { losses[lossBucket(of: $0, isKnown: true)] }
            lost += [true, isKnown(app)].compactMap { losses[lossBucket(of: app, isKnown: $0)] }
        case .machines(let hashes):
            var wanted = [Bool](repeating: false, count: 1 << 16)
            for hash in hashes { wanted[Int(Self.tag(hash))] = true }
            let machines = Set(hashes)
            collect(
                { wanted[Int($0.name)] || wanted[Int($0.address)] },
                { !machines.isDisjoint(with: $0.machines) })
            lost = Array(losses.values)
        }
        if lost.contains(where: { $0 > oldest }) { page.isTruncated = true }
        return page
    }
}
