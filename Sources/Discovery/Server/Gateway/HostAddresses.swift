internal import DiscoveryHTTP
internal import DiscoveryShared

/// The addresses of instances' host names, as the system's resolver last gave them. A name in use
/// is refreshed in the background, so only its first message waits. On the first loop only.
final class HostAddresses {
    private struct Entry {
        var addresses: [IPAddress] = []
        /// When the last lookup ended, monotonic; nil if none has.
        var end: UInt64?
        /// When the running lookup began; nil if there is none.
        var start: UInt64?
    }

    let names: NameCache
    /// Called when a lookup has ended.
    var onChange = {}
    private unowned let loop: EventLoop
    private var entries: [String: Entry] = [:]
    private var lookupCount = 0
    private var nextSweep: UInt64 = 0

    static let namesMax = 16_384
    /// Running or queued. More mean that no name server answers.
    private static let lookupsMax = 512
    private static let addressesMax = 8
    private static let freshNanoseconds: UInt64 = 10_000_000_000
    private static let usableNanoseconds: UInt64 = 30_000_000_000
    /// An idle loop has a turn each second, so a message may wait that much longer.
    private static let patienceNanoseconds: UInt64 = 500_000_000

    init(loop: EventLoop) {
        self.loop = loop
        names = NameCache(loop: loop) { $0.messages?.hosts.names }
    }

    /// Starts a lookup, unless the addresses are fresh or there is no room for the name.
    func refresh(_ name: String) {
        let (now, known) = (loop.monotonicNanoseconds, entries[name])
        guard known != nil || makeRoom() else { return }
        var entry = known ?? Entry()
        guard entry.start == nil, age(of: entry) >= Self.freshNanoseconds else { return }
        if age(of: entry) >= Self.usableNanoseconds { entry = Entry() }
        let starts = lookupCount < Self.lookupsMax
        if starts { entry.start = now }
        entries[name] = entry
        guard starts else { return }
        lookupCount += 1
        names.resolve(name) { [weak self] found in self?.store(found, for: name) }
    }

    /// Until when a message should wait for the name, monotonic; nil if it should not.
    func deadline(for name: String) -> UInt64? {
        guard let entry = entries[name], entry.end == nil, let start = entry.start,
            loop.monotonicNanoseconds < start + Self.patienceNanoseconds
        else { return nil }
        return start + Self.patienceNanoseconds
    }

    /// Loopback is only for callers on this machine: `/etc/hosts` often has it for the machine's
    /// own name.
    func addresses(of name: String, for scope: SourceAddress.Scope) -> [IPAddress] {
        let all = entries[name]?.addresses ?? []
        return scope == .loopback ? all : all.filter { !$0.isLoopback }
    }

    /// After a failure of the resolver, the last addresses stay in use (RFC 8767).
    private func store(_ found: NameCache.Addresses, for name: String) {
        var addresses = entries[name]?.addresses ?? []
        if case .success(let new) = found {
            addresses = Array(new.filter { $0.bits != 0 }.prefix(Self.addressesMax))
        }
        entries[name] = Entry(addresses: addresses, end: loop.monotonicNanoseconds)
        lookupCount -= 1
        onChange()
    }

    private func age(of entry: Entry) -> UInt64 {
        entry.end.map { loop.monotonicNanoseconds - $0 } ?? .max
    }

    private func makeRoom() -> Bool {
        if loop.monotonicNanoseconds >= nextSweep {
            nextSweep = loop.monotonicNanoseconds + Self.freshNanoseconds
            entries = entries.filter { $1.start != nil || age(of: $1) < Self.usableNanoseconds }
        }
        return entries.count < Self.namesMax
    }
}
