internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

struct RememberedList: Sendable {
    var response: AgentResponse
    /// Consul's index, an app's timestamp or Eureka's version; 0 if the list has none.
    var version: Int64
    var content = NodeStatement.List.Content.filled
    /// When a node last gave this list, or said that it is up to date.
    var confirmed: Instant
}

/// For each key, the last list that a node has served with a statement. The agent never edits a
/// list, and never merges a delta into it.
struct RememberedLists {
    /// What has to be saved of a list. The later case includes the earlier.
    enum Change: Comparable { case age, content }

    typealias ListChange = (key: ListKey, list: RememberedList?, change: Change)

    private struct Entry {
        /// Nil while only the key is known, as for a poll that brings no news.
        var list: RememberedList?
        var asked: Instant
        var refreshAt: Instant
        /// Whether the list is known to have changed; see `ForwardedProtocol.refresh`.
        var isOutdated = false
    }

    /// A response to a poll. It is unpacked and scanned once, and only when a list is needed.
    private final class Polled {
        let poll: Poll
        let time: Instant
        private let response: AgentResponse
        private(set) lazy var data = poll.outline(of: response)

        init(_ response: AgentResponse, to poll: Poll, at now: Instant) {
            (self.response, self.poll, time) = (response, poll, now)
        }
    }

    static let (countMax, bytesMax) = (16_384, 64 << 20)
    static let lifetime = 3 * TimeSpan.day
    /// Without refreshes, a new program would get instances that were drained weeks ago.
    private static let refreshInterval = 30 * TimeSpan.second
    private static let refreshedFor = TimeSpan.hour
    private static let refreshesMax = 8
    private static let refreshedBytesPerSecond = 64 << 10
    /// Enough for 2,000 lists. A client that varies a parameter must not flood the nodes.
    private static let refreshesPerSweep = 70

    private var entries: [ListKey: Entry] = [:]
    /// The lists that `cutPolledLists` will put into `entries`.
    private var uncut: [ListKey: (app: Poll.App, source: Polled)] = [:]
    private var byteCount = 0
    private var dueKeys: [ListKey] = []
    private var refreshCount = 0
    var hashSpoiler = EurekaFullReload()
    var changes: [ListKey: Change] = [:]

    subscript(key: ListKey) -> RememberedList? {
        entries[key.forEverybody]?.list ?? entries[key]?.list
    }

    /// The changes since the last call, each with the list; nil for one that has gone.
    mutating func takeChanges() -> [ListChange] {
        cutPolledLists()
        return exchange(&changes, with: [:]).map { ($0, entries[$0]?.list, $1) }
    }

    /// Zero for an unknown list.
    func age(of key: ListKey, at now: Instant) -> TimeSpan { now - (self[key]?.confirmed ?? now) }

    mutating func restore(_ list: RememberedList, for key: ListKey, at now: Instant) {
        set(Entry(list: list, asked: list.confirmed, refreshAt: now), for: key)
    }

    /// Another token may have other rights. The keys stay, so that the lists are read again.
    mutating func noteNewToken(at now: Instant) {
        for (key, entry) in entries {
            remove(key)
            set(Entry(asked: entry.asked, refreshAt: now, isOutdated: true), for: key)
        }
    }

    // MARK: Clients

    mutating func noteAsked(_ keys: [ListKey], at now: Instant) {
        for key in keys + keys.map(\.forEverybody) { entries[key]?.asked = now }
    }

    mutating func serve(_ key: ListKey, to request: AgentRequest, at now: Instant) -> AgentResponse?
    {
        guard var response = self[key]?.response else { return nil }
        if key.isEurekaApps { hashSpoiler.noteRememberedList() }
        response.show(age: age(of: key, at: now))
        request.api.show(age(of: key, at: now), in: &response)
        NodeAddresses.replace(in: &response, for: request)
        return response
    }

    mutating func take(_ response: inout AgentResponse, to kind: RequestKind, at now: Instant) {
        take(response, to: kind, asked: now, at: now)
        if case .delta = kind, response.isSuccess { hashSpoiler.pass(&response, at: now) }
    }

    /// A poll without news confirms nothing, because it also says nothing about a denied app.
    private mutating func take(
        _ response: AgentResponse, to kind: RequestKind, asked: Instant, at now: Instant
    ) {
        let hasLists = response.isSuccess || response.isNotFound
        guard let statement = response.statement, !response.isDenied else {
            // After a bilibili node's list, the remembered one would take the machine back.
            let isOutdated = response.isDenied || hasLists && response.source == .node
            guard isOutdated, response.source != .notOurNode else { return }
            return (kind.keys + kind.keys.map(\.forEverybody)).forEach { remove($0) }
        }
        guard hasLists || response.code == .unchanged else { return }
        switch kind {
        case .list(let read) where response.code == .unchanged:
            _ = enter(read.key, statement, asked: asked, at: now)
        case .list(let read):
            let version = statement.lists.first?.version ?? 0
            let key = enter(read.key, statement, asked: asked, at: now)
            store(RememberedList(response: response, version: version, confirmed: now), for: key)
        case .poll(let poll): take(response, statement, to: poll, asked: asked, at: now)
        case .delta(let all):
            let key = enter(all, statement, asked: asked, at: now)
            let isSame = entries[key]?.list?.version == statement.lists.first?.version
            if isSame { confirm(key, at: now) } else { entries[key]?.isOutdated = true }
        default: break
        }
    }

    /// A new list stays in the response for now, so that the client does not wait for the cut.
    private mutating func take(
        _ response: AgentResponse, _ statement: NodeStatement, to poll: Poll, asked: Instant,
        at now: Instant
    ) {
        let source = Polled(response, to: poll, at: now)
        let statedLists = Dictionary(statement.lists.map { ($0.app, $0) }) { first, _ in first }
        for app in poll.apps {
            guard let asker = app.key else { continue }
            let key = enter(asker, statement, asked: asked, at: now)
            let stated = statedLists[ArraySlice(app.name.utf8)]
            if let old = entries[key]?.list, old.version == stated?.version,
                old.content == stated?.content
            {
                uncut[key] = nil
                confirm(key, at: now)
            } else if stated?.content == .missing {
                let gone = RememberedList(
                    response: AgentResponse(), version: 0, content: .missing, confirmed: now)
                store(gone, for: key)
            } else if stated != nil || statement.hasMoreLists && poll.isJoined && !app.takesDeltas {
                uncut[key] = (app, source)
            } else if statement.hasMoreLists || app.takesDeltas {
                if let (app, earlier) = uncut[key] { cut(app, from: earlier, for: key) }
                cut(app, from: source, for: key)
            }
        }
    }

    /// To be called before a remembered list is served. The next sweep does it in any case.
    mutating func cutPolledLists() {
        for (key, (app, source)) in exchange(&uncut, with: [:]) { cut(app, from: source, for: key) }
    }

    private mutating func cut(_ app: Poll.App, from source: Polled, for key: ListKey) {
        guard let data = source.data else { return }
        if let list = source.poll.list(of: app, in: data, at: source.time) {
            store(list, for: key)
        } else if app.takesDeltas, source.poll.hasDelta(of: app, in: data) {
            refreshSoon(key)
        }
    }

    /// Returns the key of the entry for a node's response. An entry that gets no list from the
    /// response is soon refreshed.
    private mutating func enter(
        _ asker: ListKey, _ statement: NodeStatement, asked: Instant, at now: Instant
    ) -> ListKey {
        let key = statement.dependsOnCaller ? asker : asker.forEverybody
        remove(statement.dependsOnCaller ? asker.forEverybody : asker)
        if let index = entries.index(forKey: key) {
            entries.values[index].asked = max(asked, entries.values[index].asked)
        } else {
            set(Entry(asked: asked, refreshAt: now + Agent.patience, isOutdated: true), for: key)
        }
        return key
    }

    // MARK: Refreshes

    /// To be called once a second.
    mutating func sweep(at now: Instant) {
        cutPolledLists()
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
        _ response: AgentResponse, of key: ListKey, _ request: AgentRequest, began: Instant,
        at now: Instant
    ) {
        refreshCount -= 1
        cutPolledLists()
        // A client's response may have overtaken the refresh.
        guard let entry = entries[key], entry.list?.confirmed ?? began <= began else { return }
        var kind = request.api.kind(of: request)
        if response.statement != nil, response.code == .unchanged { return confirm(key, at: now) }
        if case .poll(var poll) = kind, let read = poll.apps[0].key {
            // The list is not in the client's dialect, and only shows that there is a change.
            if response.isSuccess, read.forEverybody != key.forEverybody {
                entries[key]?.isOutdated = true
                entries[key]?.refreshAt = now
                return
            }
            poll.apps[0].key = key.with(read.audience)
            kind = .poll(poll)
        }
        take(response, to: kind, asked: entry.asked, at: now)
        if case .delta = kind, entries[key]?.isOutdated == true { entries[key]?.refreshAt = now }
    }

    // MARK: Entries

    private mutating func confirm(_ key: ListKey, at now: Instant) {
        guard let index = entries.index(forKey: key), entries.values[index].list != nil else {
            return
        }
        entries.values[index].list?.confirmed = now
        entries.values[index].isOutdated = false
        entries.values[index].refreshAt = now + Self.refreshInterval
        if changes[key] == nil { changes[key] = .age }
    }

    /// A client has a newer list than the remembered one, to which it must not go back. A large
    /// list that keeps changing waits longer, or its refreshes would undo what deltas save.
    private mutating func refreshSoon(_ key: ListKey) {
        guard let entry = entries[key], let list = entry.list else { return }
        let pause = list.response.body.count / Self.refreshedBytesPerSecond * TimeSpan.second
        entries[key]?.refreshAt = min(entry.refreshAt, list.confirmed + pause)
        entries[key]?.isOutdated = true
    }

    private mutating func store(_ list: RememberedList, for key: ListKey) {
        uncut[key] = nil
        // One huge list would displace all others.
        guard let old = entries[key], list.response.body.count <= Self.bytesMax / 2 else {
            return remove(key)
        }
        let isSame =
            old.list?.version == list.version
            && old.list?.response.body.hasSamePieces(as: list.response.body) == true
        changes[key] = isSame ? changes[key] ?? .age : .content
        let next = list.confirmed + Self.refreshInterval
        set(Entry(list: list, asked: old.asked, refreshAt: next), for: key)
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
        uncut[key] = nil
        byteCount -= Self.size(key, old)
        if old?.list != nil { changes[key] = .content }
    }

    private static func size(_ key: ListKey, _ entry: Entry?) -> Int {
        entry.map { key.byteCount + ($0.list?.response.body.count ?? 0) } ?? 0
    }
}
