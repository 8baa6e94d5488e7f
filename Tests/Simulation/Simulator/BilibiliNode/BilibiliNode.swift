import DiscoveryBilibiliNodes
import DiscoveryCore

/// A model of a node of bilibili/discovery, as its peers see it.
///
/// A bilibili node keeps no tombstones. It passes a write on only once, to all receivers at the
/// same time, and before it answers. If one receiver does not take an update, the calls to all
/// others are cancelled. It compares the versions of renewals only between nodes of one zone. It
/// forgets its seeds once it has announced itself. It evicts by the wall clock, and tells no other
/// node.
final class BilibiliNode {
    struct Stored {
        var content: InstanceContent
        var status: InstanceStatus
        var version: RecordVersion
        var registered: WallTime
        var up: WallTime
        /// Wall time, so it is wrong after the clock has been stepped.
        var renewed: WallTime
    }

    enum Act {
        case answer(RequestID, Reply)
        case call(NodeCall)
        /// The node cancels this call: it closes the connection and does not wait for the answer.
        case callOff(UInt64)
        case listen
    }

    struct Reply {
        var code: Int
        var record: Record?
        var all: [Record]?
    }

    let zone: String
    let address: String
    let hostname: String
    let seeds: [ClusterSettings.ConfiguredNode]
    var instances: [InstanceKey: Stored] = [:]
    var random: SplitMix64
    var acts: [Act] = []
    var nextCall: UInt64 = 1
    /// What each call under way is for.
    var calls: [UInt64: CallPurpose] = [:]
    /// Requests whose answer waits for the calls they caused.
    var waiting: [RequestID: Waiting] = [:]
    private(set) var isAnnounced = false
    /// Until when reads are refused, also those of other nodes, monotonic; 0 if they are not.
    private(set) var protectedUntil: Instant
    private var pulling = 0
    private var ticks = 0
    /// Renewals in this minute, and how many there should be: two for each instance.
    private var renewals = 0
    private var expectation = 0

    static let lease = 90 * TimeSpan.second
    static let renewalInterval = 30 * TimeSpan.second
    static let callTimeout = 5 * TimeSpan.second
    static let startupProtection = TimeSpan.minute
    static let nodesAppID = Array("infra.discovery".utf8)

    /// What a call is for: a write that is passed on, or a fetch/all at the start.
    struct CallPurpose {
        var request: RequestID?
        var address: String
        var isSameZone: Bool
        /// Nil for an update or a fetch/all.
        var key: InstanceKey?
        var isRenewal = false
        var isSet = false
    }

    struct Waiting {
        var calls = 0
        /// The code that the request is answered with, whatever comes of the calls.
        var code = 0
    }

    init(
        zone: String, address: String, hostname: String, seeds: [ClusterSettings.ConfiguredNode],
        protectedUntil: Instant, seed: UInt64
    ) {
        self.zone = zone
        self.address = address
        self.hostname = hostname
        self.seeds = seeds
        self.protectedUntil = protectedUntil
        random = SplitMix64(seed: seed)
    }

    var sortedKeys: [InstanceKey] {
        instances.keys.sorted { $0.packed.precedes($1.packed) }
    }

    // MARK: Life

    func start() {
        let (peers, zones) = neighbours
        let asked = peers + zones.map { pick($0) }
        pulling = asked.count
        for address in asked {
            let isSameZone = peers.contains(address)
            call(.fetchAll, CallPurpose(address: address, isSameZone: isSameZone))
        }
        if pulling == 0 { acts.append(.listen) }
    }

    func announce(at now: Moment) {
        isAnnounced = true
        guard let key = selfKey,
            let content = InstanceContent(
                region: Array("sh".utf8), version: [], addrs: [Array("http://\(address)".utf8)],
                metadata: [])
        else { return }
        let others = neighboursBeforeAnnouncing
        _ = store(key, content, .up, version: RecordVersion(at: now.wall), at: now)
        replicate(
            nil, key, .register, isOnlyOwnZone: false, content, .up, RecordVersion(at: now.wall),
            to: others)
    }

    /// Called every 30 s.
    func tick(at now: Moment) {
        ticks += 1
        if let key = selfKey, instances[key] != nil {
            instances[key]?.renewed = now.wall
            renewals += 1
            relay(nil, key, .renew, isOnlyOwnZone: false)
        } else {
            announce(at: now)
        }
        if ticks.isMultiple(of: 2) { evict(at: now) }
    }

    func stop() {
        guard let key = selfKey, let stored = instances[key] else { return }
        instances[key] = nil
        replicate(
            nil, key, .cancel, isOnlyOwnZone: false, stored.content, stored.status, .zero,
            to: neighbours)
    }

    private func evict(at now: Moment) {
        let isProtected = renewals < expectation * 85 / 100
        renewals = 0
        if ticks.isMultiple(of: 30) { expectation = 2 * instances.count }
        var expired = sortedKeys.filter { key in
            guard let stored = instances[key] else { return false }
            let age = now.wall - stored.renewed
            return age > TimeSpan.hour || (!isProtected && age > BilibiliNode.lease)
        }
        let limit = instances.count - instances.count * 85 / 100
        while expired.count > limit {
            expired.remove(at: random.number(0...expired.count - 1))
        }
        for key in expired { instances[key] = nil }
    }

    // MARK: Registry

    var selfKey: InstanceKey? {
        InstanceKey(
            env: Array("dev".utf8), appid: BilibiliNode.nodesAppID, zone: Array(zone.utf8),
            hostname: Array(hostname.utf8))
    }

    /// Drops an older version and returns false. An equal version replaces what is there.
    func store(
        _ key: InstanceKey, _ content: InstanceContent, _ status: InstanceStatus,
        version: RecordVersion,
        renewed: WallTime? = nil, at now: Moment
    ) -> Bool {
        let old = instances[key]
        if let old, version < old.version { return false }
        if old == nil { expectation += 2 }
        instances[key] = Stored(
            content: content, status: status, version: version, registered: now.wall,
            up: old?.up ?? now.wall, renewed: renewed ?? now.wall)
        return true
    }

    func remove(_ key: InstanceKey) -> Stored? {
        guard let stored = instances.removeValue(forKey: key) else { return nil }
        expectation -= 2
        return stored
    }

    func renew(_ key: InstanceKey, at now: Moment) -> Stored? {
        guard instances[key] != nil else { return nil }
        instances[key]?.renewed = now.wall
        renewals += 1
        return instances[key]
    }

    func record(_ key: InstanceKey, at now: Moment) -> Record? {
        guard let stored = instances[key] else { return nil }
        return Record(
            key: key, version: stored.version,
            kind: .instance(
                Record.State(
                    content: stored.content, status: stored.status,
                    registered: stored.registered, upSince: stored.up)),
            age: BilibiliNode.age(now.wall - stored.renewed))
    }

    /// The age of the last heartbeat, as read from a fetch/all. Negative if the clock was set back
    /// since, because the true age is unknown then.
    private static func age(_ age: TimeSpan) -> TimeSpan {
        age > -2 * TimeSpan.second ? max(.zero, age) : age
    }

    /// One fetch/all of the start is over. `records`: nil if the answer did not tell what there is.
    /// Any other answer ends the protection, even that of a node that holds nothing.
    func pulled(_ records: [Record]?, at now: Moment) {
        if records != nil { protectedUntil = .min }
        let records = records ?? []
        for record in records {
            guard let state = record.state else { continue }
            _ = store(
                record.key, state.content, state.status, version: record.version,
                renewed: now.wall - record.age, at: now)
        }
        pulling -= 1
        if pulling == 0 { acts.append(.listen) }
    }

    func pick(_ addresses: [String]) -> String {
        addresses[random.number(0...addresses.count - 1)]
    }
}
