internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// The addresses of instances' host names, as the system's resolver last gave them. A name in use
/// is refreshed in the background, so only its first message waits. On the first loop only.
final class HostAddresses {
    /// What the lookups of one name have found. Times are monotonic.
    struct Record {
        /// When the last lookup ended; nil if none has.
        private(set) var end: UInt64?
        private var found: [IPAddress] = []
        private var expiry: UInt64 = 0

        /// After a failure of the resolver, the last addresses stay in use (RFC 8767).
        mutating func take(_ result: NameCache.Addresses, at now: UInt64) {
            end = now
            guard case .success(let new) = result else { return }
            found = Array(new.filter { $0.bits != 0 }.prefix(HostAddresses.addressesMax))
            expiry = now + HostAddresses.staleNanoseconds
        }

        func addresses(at now: UInt64) -> [IPAddress] { isDecided(at: now) ? found : [] }

        func isDecided(at now: UInt64) -> Bool { now < expiry }

        func age(at now: UInt64) -> UInt64 { end.map { now - $0 } ?? .max }
    }

    private struct Entry {
        var record = Record()
        /// When a message last needed the name, monotonic.
        var use: UInt64 = 0
        /// When the pending lookup was asked for; nil if there is none.
        var start: UInt64?
        /// Each app waits in its own lane, so that none depends on another's.
        var tickets: [LookupParty: LookupTicket] = [:]
    }

    let names: NameCache
    /// Called when a lookup has ended.
    var onChange = {}
    private unowned let loop: EventLoop
    private var entries: [String: Entry] = [:]
    private var nextSweep: UInt64 = 0

    static let namesMax = 16_384
    private static let addressesMax = 8
    private static let freshNanoseconds: UInt64 = 10_000_000_000
    private static let usableNanoseconds: UInt64 = 30_000_000_000
    /// Since the last success. Later, the address may well be another service's.
    private static let staleNanoseconds: UInt64 = 3_600_000_000_000
    /// An idle loop has a turn each second, so a message may wait that much longer.
    private static let patienceNanoseconds: UInt64 = 500_000_000

    init(loop: EventLoop) {
        self.loop = loop
        names = NameCache(loop: loop) { $0.hosts?.names }
    }

    /// Starts a lookup, unless the addresses are fresh or there is no room for the name.
    func refresh(_ name: String, for party: LookupParty) {
        sweep()
        let (now, known) = (loop.monotonicNanoseconds, entries[name])
        guard known != nil || entries.count < Self.namesMax else { return }
        var entry = known ?? Entry()
        let age = entry.record.age(at: now)
        if entry.start == nil, age >= Self.usableNanoseconds { entry = Entry() }
        entry.use = now
        let asks = age >= Self.freshNanoseconds && entry.tickets[party] == nil
        if asks { entry.start = entry.start ?? now }
        entries[name] = entry
        guard asks else { return }
        let ticket = names.resolve(name, for: party) { [weak self] in self?.store($0, for: name) }
        entries[name]?.tickets[party] = ticket
    }

    /// Until when a message should wait for the name, monotonic; nil if it should not.
    func deadline(for name: String) -> UInt64? {
        guard let entry = entries[name], entry.record.end == nil, let start = entry.start,
            loop.monotonicNanoseconds < start + Self.patienceNanoseconds
        else { return nil }
        return start + Self.patienceNanoseconds
    }

    /// Loopback is only for callers on this machine: `/etc/hosts` often has it for the machine's
    /// own name.
    func addresses(of name: String, for scope: SourceAddress.Scope) -> [IPAddress] {
        let all = entries[name]?.record.addresses(at: loop.monotonicNanoseconds) ?? []
        return scope == .loopback ? all : all.filter { !$0.isLoopback }
    }

    func awaitsFirstResult(_ name: String) -> Bool {
        entries[name].map { $0.record.end == nil } ?? false
    }

    /// Sorted, because name servers rotate their records. Nil while the resolver has only failed.
    func decidedAddresses(of name: String) -> [IPAddress]? {
        let now = loop.monotonicNanoseconds
        guard let record = entries[name]?.record, record.isDecided(at: now) else { return nil }
        return record.addresses(at: now).sorted { ($0.width, $0.bits) < ($1.width, $1.bits) }
    }

    private func store(_ found: NameCache.Addresses, for name: String) {
        guard var entry = entries[name] else { return }
        entry.record.take(found, at: loop.monotonicNanoseconds)
        (entry.start, entry.tickets) = (nil, [:])
        entries[name] = entry
        onChange()
    }

    /// Forgets the names that no message needs, and takes them out of the queue.
    private func sweep() {
        let now = loop.monotonicNanoseconds
        guard now >= nextSweep else { return }
        nextSweep = now + Self.freshNanoseconds
        entries = entries.filter { _, entry in
            let isDone = entry.start == nil
            let idle = isDone ? entry.record.age(at: now) : now - entry.use
            if idle < Self.usableNanoseconds { return true }
            for ticket in entry.tickets.values { names.cancel(ticket) }
            return false
        }
    }
}
