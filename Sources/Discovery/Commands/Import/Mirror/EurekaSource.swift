internal import DiscoveryCore
internal import DiscoveryEureka
internal import DiscoveryPlatform
internal import DiscoveryWire

/// The apps of a Eureka. The instances always come from the whole list. The delta tells when to
/// read that list, and which instances were removed: a restarted server lacks them without a trace.
struct EurekaSource: MirrorSource {
    typealias Claim = WantedInstance

    private struct Delta {
        let body: [UInt8]
        /// That of the whole list. The server caches the two responses apart.
        let hash: String
        /// The instances whose last action is their removal.
        let removed: [ImportKey]
    }

    /// What an instance of the list has become.
    private struct Conversion {
        var copy: CopyRules.Copy?
        var problems: [String] = []
    }

    private static let deltaInterval = TimeSpan.second
    /// For a server whose deltas are turned off.
    private static let listInterval = 5 * TimeSpan.second
    /// The cached list may be so much older than the delta, even with an equal hash.
    private static let cacheTime = 31 * TimeSpan.second

    let unreadableCount = 0
    private(set) var isEmpty = true
    private var rules: CopyRules
    private let server: SourceServer
    private let zones: () throws(CommandFailure) -> Set<String>
    private var problems: [String] = []
    /// The conversions of the last list, by `digest`.
    private var conversions: [UInt64: Conversion] = [:]
    private var delta: Delta?
    /// Nil after a failure.
    private var listed: (hash: String, keys: Set<ImportKey>)?
    private var nextRead = Instant.longAgo
    /// When the list has all changes of the delta for certain; `.max` once it was read after that.
    private var listDue = Instant.max

    private var now: Instant { Clocks.now.monotonic }

    /// `zones`: those of the cluster at present.
    init(
        _ server: SourceServer, _ rules: CopyRules,
        zones: @escaping () throws(CommandFailure) -> Set<String>
    ) {
        self.server = server
        self.rules = rules
        self.zones = zones
    }

    func covers(_ app: String) -> Bool { !isEmpty && rules.selects(app) }

    mutating func takeProblems() -> [String] { exchange(&problems, with: []) }

    mutating func list(heldApps: Set<String>, _ take: (Part) -> Void) throws(CommandFailure) {
        // A zone is never forgotten, so that its outage moves no copy.
        let zones = try zones()
        if !zones.isSubset(of: rules.namedZones) { conversions = [:] }
        rules.namedZones.formUnion(zones)
        if let part = try read(needsList: true) { take(part) }
    }

    mutating func follow(within time: TimeSpan, _ take: (Part) -> Void) throws(CommandFailure)
        -> SourceNews
    {
        Clocks.sleep(for: min(time, nextRead - now))
        if now < nextRead { return .nothing }
        if let part = try read(needsList: false) { take(part) }
        return .heard
    }

    /// Nil if nothing has changed.
    private mutating func read(needsList: Bool) throws(CommandFailure) -> Part? {
        let (began, before, last) = (now, listed.take(), delta?.body)
        // However large the list is, reading takes at most half of the time.
        defer {
            nextRead = now + max(delta == nil ? Self.listInterval : Self.deltaInterval, now - began)
        }
        try readDelta()
        let isListDue = listDue <= began
        if delta?.body != last {
            listDue = now + Self.cacheTime
        } else if isListDue {
            listDue = .max
        }
        if !needsList, !isListDue, let delta, delta.body == last, delta.hash == before?.hash {
            listed = before
            return nil
        }
        let (hash, copies) = try readList()
        let keys = Set(copies.map(\.key))
        listed = (hash, keys)
        let removed = delta?.removed ?? Self.removals(from: before?.keys ?? [], to: keys)
        return Part(name: "", members: copies, removed: removed)
    }

    /// Without deltas, only a small loss between two lists can be told from a restart.
    private static func removals(from old: Set<ImportKey>, to new: Set<ImportKey>) -> [ImportKey] {
        let gone = old.subtracting(new)
        return !new.isEmpty && gone.count <= max(1, old.count / 10) ? Array(gone) : []
    }

    private mutating func readDelta() throws(CommandFailure) {
        let last = delta.take()
        let response = try server.get("/apps/delta")
        if [403, 404].contains(response.status) { return }
        if response.status == 200, response.body == last?.body { return delta = last }
        let (hash, apps) = try apps(in: response)
        var (isRemoved, ignored) = ([ImportKey: Bool](), [String]())
        for instance in apps.flatMap({ Self.items($0["instance"]) }) {
            guard let copy = copy(of: instance, problems: &ignored) else { continue }
            isRemoved[copy.key] = instance["actionType"].text == "DELETED"
        }
        delta = Delta(
            body: response.body, hash: hash, removed: isRemoved.filter(\.value).map(\.key))
    }

    /// Parses only the instances that have changed, and what stands around the instances.
    private mutating func readList() throws(CommandFailure) -> (String, [CopyRules.Copy]) {
        let response = try server.get("/apps", seconds: 60)
        let root = JSONOutline(response.body, depth: 3, opensLists: true)["applications"]
        let instances = Self.items(root?["application"]).flatMap { Self.items($0["instance"]) }
        var (frame, start) = ([UInt8](), 0)
        for instance in instances {
            frame += response.body[start..<instance.bytes.startIndex] + "{}".utf8
            start = instance.bytes.endIndex
        }
        let (hash, apps) = try apps(in: response, part: frame + response.body[start...])
        guard apps.lazy.map({ Self.items($0["instance"]).count }).reduce(0, +) == instances.count
        else { throw server.failure("the response repeats a key; check the URL") }
        let names = apps.filter { !Self.items($0["instance"]).isEmpty }.map { $0["name"].text }
        var (found, copies) = (rules.problems(among: names), [CopyRules.Copy]())
        var next = [UInt64: Conversion](minimumCapacity: instances.count)
        for instance in instances {
            let bytes = Array(instance.bytes)
            let digest = Self.digest(of: bytes)
            var conversion = conversions[digest] ?? Conversion()
            if conversions[digest] == nil {
                let tree = try server.tree(of: response, part: bytes)
                conversion.copy = copy(of: tree, problems: &conversion.problems)
            }
            next[digest] = conversion
            found += conversion.problems
            if let copy = conversion.copy { copies.append(copy) }
        }
        (isEmpty, problems, conversions) = (names.isEmpty, found, next)
        return (hash, copies)
    }

    /// A hash of an instance without the time of its last heartbeat, which no copy has.
    private static func digest(of instance: [UInt8]) -> UInt64 {
        let text = instance.span
        let lease = JSONOutline.value(of: "leaseInfo", inObjectAt: 0, of: text)?.lowerBound
        let gap =
            JSONOutline.value(of: "lastRenewalTimestamp", inObjectAt: lease ?? 0, of: text) ?? 0..<0
        return ByteHash.join(
            ByteHash.common.wide(text.extracting(..<gap.lowerBound)),
            ByteHash.common.wide(text.extracting(gap.upperBound...)))
    }

    private func apps(in response: SourceServer.Response, part: [UInt8]? = nil)
        throws(CommandFailure) -> (hash: String, apps: [JSONTree])
    {
        let root = try server.tree(of: response, part: part)["applications"]
        // Anything else would pass for an empty list.
        guard root.membersIfAny != nil else {
            throw server.failure("the response is no list of applications; check the URL")
        }
        return (root["apps__hashcode"].text, Self.items(root["application"]))
    }

    private func copy(of instance: JSONTree, problems: inout [String]) -> CopyRules.Copy? {
        let app = instance["app"].text
        guard rules.selects(app) else { return nil }
        return rules.copy(
            "\(app) \(instance["instanceId"].textIfAny ?? instance["hostName"].text)",
            problems: &problems
        ) { () throws(Rejection) in try EurekaCopy.record(of: instance) }
    }

    /// Old servers write a list of one item as that item.
    private static func items(_ tree: JSONTree) -> [JSONTree] {
        tree.itemsIfAny ?? (tree == .null ? [] : [tree])
    }

    private static func items(_ outline: JSONOutline?) -> [JSONOutline] {
        guard let outline, !outline.bytes.starts(with: "null".utf8) else { return [] }
        return outline.bytes.first == UInt8(ascii: "[") ? outline.members : [outline]
    }
}
