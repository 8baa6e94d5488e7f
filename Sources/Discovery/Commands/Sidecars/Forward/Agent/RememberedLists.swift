internal import DiscoveryCore
internal import DiscoveryWire

struct RememberedList: Sendable {
    var response: AgentResponse
    /// Consul's index, an app's timestamp or Eureka's version; 0 if the list has none.
    var version: Int64
    /// When a node last gave this list, or said that it is up to date.
    var confirmed: Instant
}

/// The last list for each key. The agent never edits a list, and never merges a delta into it.
struct RememberedLists {
    /// What has to be saved of a list. The later case includes the earlier.
    enum Change: Comparable { case age, content }

    private struct Entry {
        /// Nil while only the key is known, as for a poll that brings no news.
        var list: RememberedList?
        var asked: Instant
        var refreshAt: Instant
        /// Whether the list is known to have changed; see `ListKey.refresh`.
        var isOutdated = false
    }

    static let (countMax, bytesMax) = (16_384, 64 << 20)
    static let lifetime = 3 * TimeSpan.day
    /// Without refreshes, a new program would get instances that were drained weeks ago.
    private static let refreshInterval = 30 * TimeSpan.second
    private static let refreshedFor = TimeSpan.hour
    private static let refreshesMax = 8
    /// Enough for 2,000 lists. A client that varies a parameter must not flood the nodes.
    private static let refreshesPerSweep = 70
    /// As long as a node that has started empty waits for the providers.
    private static let fillingTime = TimeSpan.minute

    private var entries: [ListKey: Entry] = [:]
    private var byteCount = 0
    private var dueKeys: [ListKey] = []
    private var refreshCount = 0
    private var fillingEnds = Instant.longAgo
    var hashSpoiler = HashSpoiler()
    /// To be taken by whoever saves the lists.
    var changes: [ListKey: Change] = [:]

    subscript(key: ListKey) -> RememberedList? { entries[key]?.list }

    mutating func restore(_ list: RememberedList, for key: ListKey, at now: Instant) {
        set(Entry(list: list, asked: list.confirmed, refreshAt: now), for: key)
    }

    // MARK: Clients

    mutating func noteAsked(_ kind: RequestKind, at now: Instant) {
        for key in kind.keys {
            if let index = entries.index(forKey: key) {
                entries.values[index].asked = now
            } else if key.isPolled || key.isEurekaApps {
                set(Entry(asked: now, refreshAt: now + Agent.patience, isOutdated: true), for: key)
            }
        }
    }

    mutating func serve(_ key: ListKey, at now: Instant) -> AgentResponse? {
        if key.isEurekaApps { hashSpoiler.noteRememberedList() }
        return self[key].map { $0.response.aged(now - $0.confirmed) }
    }

    /// A poll without news confirms nothing, because it also says nothing about a denied app.
    mutating func take(_ response: inout AgentResponse, to kind: RequestKind, at now: Instant) {
        if response.isDenied { return kind.keys.forEach { remove($0) } }
        switch kind {
        case .list(let key) where response.isSuccess || response.isNotFound:
            store(response, version: response.version(for: key), for: key, at: now)
        case .poll(let poll) where response.isSuccess:
            for (key, list, version) in poll.lists(in: response.body) {
                store(list, version: version, for: key, at: now)
            }
        case .delta(let key) where response.isSuccess:
            noteDelta(response, of: key, at: now)
            hashSpoiler.pass(&response, at: now)
        default: break
        }
    }

    // MARK: Refreshes

    /// To be called once a second.
    mutating func sweep(at now: Instant) {
        var (due, expired) = ([(key: ListKey, since: Instant)](), [ListKey]())
        for (key, entry) in entries {
            let idle = now - entry.asked
            if idle > Self.lifetime { expired.append(key) }
            if idle < Self.refreshedFor, entry.refreshAt <= now {
                due.append((key, entry.refreshAt))
            }
        }
        dueKeys = due.sorted { $0.since > $1.since }.suffix(Self.refreshesPerSweep).map(\.key)
        for key in expired { remove(key) }
    }

    /// Each refresh has to end with `takeRefresh` or `noteRefreshFailed`.
    mutating func nextRefresh(at now: Instant) -> (ListKey, AgentRequest)? {
        while refreshCount < Self.refreshesMax, let key = dueKeys.popLast() {
            guard let entry = entries[key], entry.refreshAt <= now else { continue }
            refreshCount += 1
            entries[key]?.refreshAt = now + Self.refreshInterval
            return (key, key.refresh(after: entry.list?.version ?? 0, isOutdated: entry.isOutdated))
        }
        return nil
    }

    mutating func noteRefreshFailed() { refreshCount -= 1 }

    mutating func takeRefresh(
        _ response: AgentResponse, of key: ListKey, request: AgentRequest, began: Instant,
        at now: Instant
    ) {
        refreshCount -= 1
        // A client's response may have overtaken the refresh.
        guard entries[key] != nil, self[key]?.confirmed ?? began <= began else { return }
        if response.isDenied { return remove(key) }
        var response = response
        if key.isPolled {
            if response.code == -304 { return confirm(key, at: now) }
            if response.code == -404 {
                return store(AgentResponse(), version: 0, for: key, at: now)
            }
            guard response.isSuccess, let poll = Poll(request) else { return }
            if poll.apps[0].key == key { return take(&response, to: .poll(poll), at: now) }
            entries[key]?.isOutdated = true
        } else if key.isEurekaApps, request.path.hasSuffix("/delta"), response.isSuccess {
            noteDelta(response, of: key, at: now)
        } else {
            return take(&response, to: .list(key), at: now)
        }
        if entries[key]?.isOutdated == true { entries[key]?.refreshAt = now }
    }

    mutating func noteOutageEnded(at now: Instant) { fillingEnds = now + Self.fillingTime }

    // MARK: Entries

    private mutating func noteDelta(_ delta: AgentResponse, of key: ListKey, at now: Instant) {
        if self[key]?.version == delta.version(for: key) { return confirm(key, at: now) }
        entries[key]?.isOutdated = true
    }

    private mutating func confirm(_ key: ListKey, at now: Instant) {
        guard self[key] != nil else { return }
        entries[key]?.list?.confirmed = now
        entries[key]?.isOutdated = false
        entries[key]?.refreshAt = now + Self.refreshInterval
        if changes[key] == nil { changes[key] = .age }
    }

    private mutating func store(
        _ response: AgentResponse, version: Int64, for key: ListKey, at now: Instant
    ) {
        let old = entries[key]
        // A node that has returned empty would wipe the memory just before it fails again.
        if now < fillingEnds, response.isEmptyList, old?.list?.response.isEmptyList == false {
            return
        }
        // One huge list would displace all others.
        guard response.body.count <= Self.bytesMax / 2 else { return remove(key) }
        let isSame = old?.list.map {
            $0.version == version && $0.response.body.holdsSame(as: response.body.span)
        }

        changes[key] = isSame == true ? changes[key] ?? .age : .content
        let list = RememberedList(response: response, version: version, confirmed: now)
        set(
            Entry(list: list, asked: old?.asked ?? now, refreshAt: now + Self.refreshInterval),
            for: key)
    }

    private mutating func set(_ entry: Entry, for key: ListKey) {
        byteCount += Self.size(key, entry) - Self.size(key, entries.updateValue(entry, forKey: key))
        if entries.count <= Self.countMax, byteCount <= Self.bytesMax { return }
        // An eighth goes at once, so that sorting is rare.
        for (key, _) in entries.sorted(by: { $0.value.asked < $1.value.asked })
        where entries.count > Self.countMax / 8 * 7 || byteCount > Self.bytesMax / 8 * 7 {
            remove(key)
        }
    }

    private mutating func remove(_ key: ListKey) {
        let old = entries.removeValue(forKey: key)
        byteCount -= Self.size(key, old)
        if old?.list != nil { changes[key] = .content }
    }

    private static func size(_ key: ListKey, _ entry: Entry?) -> Int {
        entry.map { key.byteCount + ($0.list?.response.body.count ?? 0) } ?? 0
    }
}

extension AgentResponse {
    /// Too short for an instance in any of the APIs.
    var isEmptyList: Bool { body.count < 200 }

    func aged(_ age: TimeSpan) -> AgentResponse {
        var response = self
        response.headers.append(("Age", "\(max(0, age / TimeSpan.second))"))
        return response
    }

    fileprivate func version(for key: ListKey) -> Int64 {
        if key.isEurekaApps, let start = eurekaValue("versions__delta") {
            let digits = body[start...].prefix {
                $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9")
            }
            return Int64(String(decoding: digits, as: UTF8.self)) ?? 0
        }
        return headers.first { $0.name == "X-Consul-Index" }.flatMap { Int64($0.value) } ?? 0
    }
}
