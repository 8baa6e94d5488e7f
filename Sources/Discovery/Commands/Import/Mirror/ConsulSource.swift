internal import DiscoveryCore
internal import DiscoveryPlatform

/// The services of a Consul. Consul does not always say which service has changed, so a sweep asks
/// each service for its index, and reads those whose index is new. The services that the
/// `ConsulWatch` names overtake a sweep, and are read whatever their index.
///
/// An instance counts as removed if it was in one read and not in the next, with no failure between
/// the two. After a failure, Consul may be another one that has started without data.
struct ConsulSource: MirrorSource {
    typealias Claim = WantedInstance

    private typealias Listing = ConsulAPI.Listing

    private static let readsAtOnce = 8
    private static let sliceSize = 64
    /// Finds what wakes no blocking query: a machine's new address, or a token's new rights.
    private static let sweepInterval = 30 * TimeSpan.second

    private let rules: CopyRules
    private let api: ConsulAPI
    /// Nil for a single list.
    private let watch: ConsulWatch?
    /// By the folded name.
    private var services: [String: Listing] = [:]
    /// The folded name of the service that each hostname has last arrived in.
    private var serviceOf: [String: String] = [:]
    private var problems: [String] = []
    private var urgent: Set<String> = []
    /// The rest of the present sweep, the next service last.
    private var sweep: [String] = []
    private var sweepTimes = (start: Instant.longAgo, end: Instant.longAgo)
    private var needsSweep = false
    /// Whether the catalog may lack selected services, because the token may not see them.
    private var isCatalogCut = false
    private(set) var isEmpty = true

    private var now: Instant { Clocks.now.monotonic }

    init(_ api: ConsulAPI, _ rules: CopyRules, isFollowing: Bool) {
        (self.api, self.rules, watch) = (api, rules, isFollowing ? ConsulWatch(api) : nil)
    }

    func covers(_ app: String) -> Bool {
        !isEmpty && rules.selects(app) && services[ConsulAPI.folded(app)]?.obstacle == nil
    }

    var unreadableCount: Int {
        max(isCatalogCut ? 1 : 0, services.values.count { $0.obstacle != nil })
    }

    mutating func takeProblems() -> [String] { exchange(&problems, with: []) }

    mutating func list(heldApps: Set<String>, _ take: (Part) -> Void) throws(CommandFailure) {
        // The list is fresh, so an earlier failure only makes the last reads useless.
        if takeNews(within: .zero)?.failure != nil { forget() }
        do throws(CommandFailure) {
            problems = []
            try beginSweep(with: heldApps.map(ConsulAPI.folded))
            while !sweep.isEmpty { for part in try readSlice(yieldsAll: true) { take(part) } }
        } catch {
            forget()
            throw error
        }
    }

    mutating func follow(within time: TimeSpan, _ take: (Part) -> Void) throws(CommandFailure)
        -> SourceNews
    {
        do throws(CommandFailure) {
            let isIdle = sweep.isEmpty && urgent.isEmpty
            let news = takeNews(within: isIdle ? min(time, nextSweep - now) : .zero)
            if let failure = news?.failure { throw failure }
            if sweep.isEmpty, nextSweep <= now {
                try beginSweep()
            } else if sweep.isEmpty, urgent.isEmpty {
                return news == nil ? .nothing : .heard
            }
            for part in try readSlice(yieldsAll: false) { take(part) }
            return .heard
        } catch {
            forget()
            throw error
        }
    }

    /// However busy Consul is, sweeps take at most half of the time, and a twentieth at rest.
    private var nextSweep: Instant {
        let length = sweepTimes.end - sweepTimes.start
        return sweepTimes.end + (needsSweep ? length : max(20 * length, Self.sweepInterval))
    }

    private mutating func forget() { (services, serviceOf, sweep, urgent) = ([:], [:], [], []) }

    private mutating func takeNews(within time: TimeSpan) -> ConsulWatch.News? {
        guard let news = watch?.take(within: time) else { return nil }
        needsSweep = needsSweep || news.needsSweep
        urgent.formUnion(news.services.filter { rules.selects($0) && $0 != "consul" })
        if !news.machines.isEmpty {
            urgent.formUnion(services.filter { !$1.machines.isDisjoint(with: news.machines) }.keys)
        }
        return news
    }

    /// Services that have come or gone are read first.
    private mutating func beginSweep(with others: [String] = []) throws(CommandFailure) {
        (needsSweep, sweepTimes) = (false, (now, now))
        let (listed, isCut) = try api.catalog()
        isCatalogCut = isCut && !rules.namesEachService
        if isCatalogCut { problems.append("the token may not see all services") }
        isEmpty = listed.isEmpty
        problems += rules.problems(among: listed)
        let all = listed.union(services.keys).union(others).filter(rules.selects)
        let usual = all.filter { listed.contains($0) && services[$0] != nil }
        sweep = Array(usual) + all.subtracting(usual)
    }

    /// `yieldsAll`: also the services that have not changed.
    private mutating func readSlice(yieldsAll: Bool) throws(CommandFailure) -> [Part] {
        let isOfSweep = !sweep.isEmpty
        let names = Set(urgent.prefix(Self.sliceSize) + sweep.suffix(Self.sliceSize))
        var read = try read(Array(names))
        urgent.subtract(names)
        sweep.removeLast(min(sweep.count, Self.sliceSize))
        // The catalog shows a service even to a token that may read none of its machines.
        let emptied = read.filter { $1.isEmpty && $1.obstacle == nil }.keys
        for name in emptied.isEmpty ? [] : try api.catalog().names.intersection(emptied) {
            read[name]?.obstacle = ConsulAPI.denial
        }
        if let failure = takeNews(within: .zero)?.failure {
            // A list goes on, or a long list might never end.
            guard yieldsAll else { throw failure }
            (services, read) = (services.mapValues(\.afterFailure), read.mapValues(\.afterFailure))
        }
        if isOfSweep { sweepTimes.end = now }
        return names.compactMap { name in
            if let listing = read[name] { return replace(name, by: listing) }
            return yieldsAll ? Part(name: name, members: services[name]?.copies ?? []) : nil
        }
    }

    /// An ID that registers under another name does not raise the index of its old service.
    private mutating func findRenames(to name: String, listing new: Listing) {
        let known = Set(services[name]?.copies.map(\.key.hostname) ?? [])
        let listed = Set(new.copies.map(\.key.hostname))
        for gone in known.subtracting(listed) where serviceOf[gone] == name {
            serviceOf[gone] = nil
        }
        for arrived in listed.subtracting(known) {
            if let former = serviceOf.updateValue(name, forKey: arrived) { urgent.insert(former) }
        }
    }

    private mutating func replace(_ name: String, by new: Listing) -> Part {
        findRenames(to: name, listing: new)
        var new = new
        let listed = Set(new.copies.map(\.key))
        let before = services[name]?.readAt == nil ? nil : services[name]
        var absent = before?.copies.filter { !listed.contains($0.key) } ?? []
        problems += exchange(&new.problems, with: [])
        if let obstacle = new.obstacle {
            problems.append("\(name) cannot be read, so its copies stay: \(obstacle)")
            absent = []
            new.index = max(new.index, services[name]?.index ?? 0)
        }
        services[name] = new.isEmpty && new.obstacle == nil ? nil : new
        return Part(name: name, members: new.copies, removed: absent.map(\.key))
    }

    /// The services that have changed.
    private func read(_ names: [String]) throws(CommandFailure) -> [String: Listing] {
        let (read, failure) = sideBySide(names, threadsMax: Self.readsAtOnce) {
            [api, rules, services, urgent] name throws(CommandFailure) in
            try api.read(name, after: services[name], isSuspect: urgent.contains(name), rules)
        }
        if let failure { throw failure }
        return Dictionary(read) { $1 }.compactMapValues(\.self)
    }
}
