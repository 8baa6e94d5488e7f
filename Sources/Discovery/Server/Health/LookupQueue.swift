internal import DiscoveryCore

/// A party with its own share of the resolver's threads.
enum LookupParty: Hashable {
    /// The host names of an app's instances.
    case app(AppKey)
    /// The names in checks.
    case checks(Registrant)
    /// The names to which those checks are redirected. A service can make up any number.
    case redirects(Registrant)

    fileprivate var source: [UInt8]? {
        switch self {
        case .app: nil
        case .checks(let registrant), .redirects(let registrant): registrant.source
        }
    }
}

/// Stands for one waiter of a `LookupQueue`.
struct LookupTicket: Hashable {
    fileprivate let name: String
    fileprivate let party: LookupParty
    fileprivate let number: Int
}

/// Decides which name is looked up next.
///
/// A lookup cannot be interrupted, and one without an answer holds its thread for many seconds. So
/// parties take turns and have few threads each. Names whose last lookup has failed come behind
/// all others, and get at most half of the threads, of a party's and of all.
struct LookupQueue<Waiter> {
    private struct Lane {
        /// The names that wait for a thread, each with the time of its arrival.
        var usual: [String: Int] = [:]
        var retries: [String: Int] = [:]
        /// When the lane was made, or last got a thread.
        var turn: Int
    }

    /// By name, party and the number of the ticket. No dictionary in here is empty.
    private var waiters: [String: [LookupParty: [Int: Waiter]]] = [:]
    /// A name is in the lane of each party that waits for it, until its lookup begins.
    private var lanes: [LookupParty: Lane] = [:]
    private var running: [String: (party: LookupParty, isRetry: Bool)] = [:]
    private var failed: Set<String> = []
    /// Counts arrivals and turns.
    private var clock = 0

    /// Leaves most threads to the names of other nodes.
    static var threadsMax: Int { 8 }
    static var threadsPerPartyMax: Int { 2 }
    /// One more than the checks of one app and their redirects can take.
    static var threadsPerSourceMax: Int { 5 }
    private static var failedMax: Int { 16_384 }

    mutating func add(_ waiter: Waiter, for name: String, of party: LookupParty) -> LookupTicket {
        clock += 1
        let (now, isNew) = (clock, waiters[name]?[party] == nil)
        waiters[name, default: [:]][party, default: [:]][now] = waiter
        if isNew, running[name] == nil {
            if failed.contains(name) {
                lanes[party, default: Lane(turn: now)].retries[name] = now
            } else {
                lanes[party, default: Lane(turn: now)].usual[name] = now
            }
        }
        return LookupTicket(name: name, party: party, number: now)
    }

    /// False if the waiter has had its result. A name without waiters is not looked up.
    mutating func cancel(_ ticket: LookupTicket) -> Bool {
        let (name, party) = (ticket.name, ticket.party)
        guard waiters[name]?[party]?.removeValue(forKey: ticket.number) != nil else { return false }
        if waiters[name]?[party]?.isEmpty == true {
            waiters[name]?[party] = nil
            if waiters[name]?.isEmpty == true { waiters[name] = nil }
            unqueue(name, of: party)
        }
        return true
    }

    /// A name whose lookup is to begin; nil if none may.
    mutating func next() -> String? {
        guard running.count < Self.threadsMax else { return nil }
        let mayRetry = running.values.count { $0.isRetry } < Self.threadsMax / 2
        var best: (party: LookupParty, isRetry: Bool, rank: (Int, Int, Int, Int))?
        for (party, lane) in lanes where mayRetry || !lane.usual.isEmpty {
            let (own, isRetry) = (running.values.filter { $0.party == party }, lane.usual.isEmpty)
            if own.count >= Self.threadsPerPartyMax { continue }
            if isRetry, own.count(where: { $0.isRetry }) >= Self.threadsPerPartyMax / 2 { continue }
            let ofSource =
                party.source.map { source in running.values.filter { $0.party.source == source } }
                ?? own
            if ofSource.count >= Self.threadsPerSourceMax { continue }
            if isRetry, ofSource.count(where: { $0.isRetry }) >= Self.threadsPerSourceMax / 2 {
                continue
            }
            let rank = (isRetry ? 1 : 0, ofSource.count, own.count, lane.turn)
            if let best, best.rank < rank { continue }
            best = (party, isRetry, rank)
        }
        guard let best, let lane = lanes[best.party],
            let name = (best.isRetry ? lane.retries : lane.usual).min(by: { $0.value < $1.value })?
                .key
        else { return nil }
        clock += 1
        lanes[best.party]?.turn = clock
        running[name] = (best.party, best.isRetry)
        for party in (waiters[name] ?? [:]).keys { unqueue(name, of: party) }
        return name
    }

    /// Ends the lookup of a name that `next` has given, and returns those who still wait for it.
    mutating func finish(_ name: String, hasFailed: Bool) -> [Waiter] {
        running[name] = nil
        if hasFailed {
            if failed.count >= Self.failedMax { failed = [] }
            failed.insert(name)
        } else {
            failed.remove(name)
        }
        let all = (waiters.removeValue(forKey: name) ?? [:]).values.joined()
        return all.sorted { $0.key < $1.key }.map(\.value)
    }

    private mutating func unqueue(_ name: String, of party: LookupParty) {
        guard var lane = lanes.removeValue(forKey: party) else { return }
        (lane.usual[name], lane.retries[name]) = (nil, nil)
        if !lane.usual.isEmpty || !lane.retries.isEmpty { lanes[party] = lane }
    }
}
