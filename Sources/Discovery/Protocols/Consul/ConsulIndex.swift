internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit

/// `X-Consul-Index`: the time at which a response became what it is, and three digits of its hash.
///
/// The time is that of the write, so every node understands the index, and most give the same. It
/// counts hundredths of a second since 2025. That keeps an index below 10^14 until 2056, which
/// LuaJIT prints in full and a double holds exactly.
struct ConsulIndex: Comparable {
    /// No node gives out so great an index. A greater one from a client could overflow.
    static let limit: UInt64 = 1_000_000_000_000_000
    private static let epoch = WallTime.epoch + 1_735_689_600 * TimeSpan.second
    private static let tickLength = 10 * TimeSpan.millisecond
    private static let hashCount: Int64 = 1_000

    private var tick: Int64
    /// An even number if the response lists no service.
    private var hash: Int64

    init(_ value: Int64) { (tick, hash) = value.quotientAndRemainder(dividingBy: Self.hashCount) }

    init(at latest: Int64, digest: UInt64 = 0, isBlank: Bool = true) {
        tick = max(1, (WallTime(max(0, latest)) - Self.epoch) / Self.tickLength)
        hash = Int64(digest % UInt64(Self.hashCount / 2)) * 2 + (isBlank ? 0 : 1)
    }

    var value: Int64 { tick * Self.hashCount + hash }
    /// Such a client has nothing that an empty list would take away.
    var isBlank: Bool { hash.isMultiple(of: 2) }

    var time: WallTime {
        Self.epoch + min(tick, (WallTime(.max) - Self.epoch) / Self.tickLength) * Self.tickLength
    }

    func hasSameHash(as other: ConsulIndex) -> Bool { hash == other.hash }

    func dated(like other: ConsulIndex) -> ConsulIndex {
        ConsulIndex(other.tick * Self.hashCount + hash)
    }

    /// Whether a view may be as new as the list with this index. An index can be some ticks ahead
    /// of its own view.
    func isReached(by latest: Int64) -> Bool { ConsulIndex(at: latest).tick + 3 >= tick }

    /// The same list with an index above `other`, and no earlier than the view.
    func following(_ other: ConsulIndex, viewAt latest: Int64) -> ConsulIndex {
        var index = self
        index.tick = max(ConsulIndex(at: latest).tick, other.tick + (hash > other.hash ? 0 : 1))
        return index
    }

    static func < (one: ConsulIndex, other: ConsulIndex) -> Bool { one.value < other.value }

    /// On one node an unchanged response keeps its index, and a changed one gets a greater one.
    /// Its hash is none of `siblings`, the same query in other data centres, or a client that
    /// passes one's index to the next would be held there.
    static func version(
        latest: Int64, digest: UInt64, isBlank: Bool, after last: ListVersion?,
        beside siblings: [ListVersion]
    ) -> ListVersion {
        var index = ConsulIndex(at: latest, digest: digest, isBlank: isBlank)
        while siblings.contains(where: { index.hasSameHash(as: ConsulIndex($0.index)) }) {
            index.hash = (index.hash + 2) % hashCount
        }
        if let last, last.digest == digest {
            index = ConsulIndex(last.index)
        } else if let last, !LatestTimestamp.isEarlier(latest, than: last.latest) {
            index = index.following(ConsulIndex(last.index), viewAt: latest)
        }
        return ListVersion(latest: latest, digest: digest, index: index.value)
    }
}

/// Holds a query with an index until its response is another.
struct ConsulWait: BlockingQuery {
    /// How long a client waits whose index may be that of another data centre: kratos passes each
    /// one's to the next. It is long enough for this node to catch up with another.
    private static let grace = 500 * TimeSpan.millisecond

    private let known: ConsulIndex
    private let namesZone: Bool
    private var hold: TimeSpan
    private var hasRead = false
    /// Whether the client's list is older than this node's, whatever their indexes say. A node that
    /// was not asked while a list went from A to B and back still has the first index of A.
    private var isOutdated = false
    /// The digest of the client's list, if that is this node's too.
    private var digest: UInt64?

    init(_ known: ConsulIndex, hold: TimeSpan, namesZone: Bool) {
        (self.known, self.hold, self.namesZone) = (known, hold, namesZone)
    }

    mutating func next(after head: ResponseHead, waited: TimeSpan) -> BlockingStep {
        if !exchange(&hasRead, with: true) { return first(head) }
        guard let version = head.version else { return .respond() }
        let (own, isSame) = (ConsulIndex(version.index), version.digest == digest)
        if isSame, waited < hold { return .wait(latest: version.latest, hold: hold - waited) }
        if isOutdated, own < known {
            return .respond(head.withIndex(own.following(known, viewAt: version.latest)))
        }
        guard own < known, isSame || namesZone else { return .respond() }
        return .respond(head.withIndex(own.dated(like: known)))
    }

    /// Whether a client may be told another list is for Core to say: this node may have started
    /// empty, or be behind the one that the client comes from.
    private mutating func first(_ head: ResponseHead) -> BlockingStep {
        guard let version = head.version else {
            let isUnavailable = head.code == .outcome(-503) && !known.isBlank
            return isUnavailable ? wait(isOlder: false, than: 0) : .respond()
        }
        let own = ConsulIndex(version.index)
        if known < own {
            return known.isBlank ? .respond() : wait(isOlder: true, than: version.latest)
        }
        if own.hasSameHash(as: known) {
            digest = version.digest
            return .wait(latest: version.latest, hold: hold)
        }
        if namesZone { hold = min(hold, Self.grace) }
        isOutdated = !namesZone && known.isReached(by: version.latest)
        return wait(isOlder: isOutdated, than: version.latest)
    }

    private func wait(isOlder: Bool, than latest: Int64) -> BlockingStep {
        .wait(
            latest: LatestTimestamp.standIn(at: known.time, isOlder: isOlder, than: latest),
            hold: hold)
    }
}

/// Holds a query with the `hash` of a service until that is another.
struct ContentHashWait: BlockingQuery {
    /// Nil holds the query until its time is over.
    let known: UInt64?
    let hold: TimeSpan

    func next(after head: ResponseHead, waited: TimeSpan) -> BlockingStep {
        guard let version = head.version, known == nil || version.digest == known, waited < hold
        else { return .respond() }
        return .wait(latest: version.latest, hold: hold - waited)
    }
}

extension ResponseHead {
    /// Go's client reads the index only if the other two headers are there.
    convenience init(consul status: Int, _ version: ListVersion) {
        self.init(
            status: status,
            contentType: status == 404 ? ResponseHead.empty : ConsulList.contentType,
            headers: [
                ("X-Consul-Index", "\(version.index)"), ("X-Consul-Knownleader", "true"),
                ("X-Consul-Lastcontact", "0"), ForeignRecord.nodeHeader,
            ], version: version,
            lists: [
                .init(version: version.index, ConsulIndex(version.index).isBlank ? .empty : .filled)
            ])
    }

    fileprivate func withIndex(_ index: ConsulIndex) -> ResponseHead? {
        version.map {
            ResponseHead(
                consul: code == .outcome(0) ? 200 : 404,
                ListVersion(latest: $0.latest, digest: $0.digest, index: index.value))
        }
    }
}
