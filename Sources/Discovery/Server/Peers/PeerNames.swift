internal import DiscoveryHTTP

/// The addresses of the host names of other nodes. Used on the first loop's thread only.
///
/// Only the first use of a name waits for the name server. Later ones get what is known, while a
/// new look-up runs behind them. So a slow or dead name server cuts no node off.
final class PeerNames {
    typealias Addresses = Result<[String], CallFailure>

    private struct Entry {
        /// Nil until the first look-up has ended.
        var addresses: Addresses?
        var waiters: [(Addresses) -> Void] = []
        /// When the name may be looked up again, monotonic; never while a look-up runs.
        var due: UInt64 = 0
        var lastUse: UInt64 = 0
    }

    private unowned let loop: EventLoop
    private var entries: [String: Entry] = [:]

    private static let refreshNanoseconds: UInt64 = 2_000_000_000
    /// A name that is in use is looked up again so much later, even if no call fails.
    private static let staleNanoseconds: UInt64 = 8_000_000_000
    private static let unusedNanoseconds: UInt64 = 60_000_000_000

    init(loop: EventLoop) { self.loop = loop }

    func known(_ name: String) -> [String] {
        if case .success(let addresses) = entries[name]?.addresses { addresses } else { [] }
    }

    func resolve(_ name: String, then waiter: @escaping (Addresses) -> Void) {
        let now = loop.monotonicNanoseconds
        if entries[name].map({ now > $0.due && now - $0.due > Self.staleNanoseconds }) ?? true {
            refresh(name)
        }
        entries[name]?.lastUse = now
        if let addresses = entries[name]?.addresses { return waiter(addresses) }
        entries[name]?.waiters.append(waiter)
    }

    /// Looks the name up, unless that was done a moment ago. An urgent look-up waits only for none
    /// to be under way.
    func refresh(_ name: String, isUrgent: Bool = false) {
        let now = loop.monotonicNanoseconds
        entries[name, default: Entry()].lastUse = now
        guard let due = entries[name]?.due, due <= now || isUrgent && due != .max else { return }
        entries[name]?.due = .max
        let report: @Sendable (Addresses) -> Void = { [handle = loop.handle] found in
            handle.tell { $0.caller?.resolved(name, found) }
        }
        if !NameLookup.addresses(of: name, completion: report) {
            report(.failure(.cannotResolve(reason: "too many host names are being resolved")))
        }
    }

    /// A failure of the name server leaves the addresses as they were.
    func take(_ found: Addresses, of name: String) {
        if case .success = found {
            entries[name]?.addresses = found
        } else if known(name).isEmpty {
            entries[name]?.addresses = found
        }
        entries[name]?.due = loop.monotonicNanoseconds + Self.refreshNanoseconds
        let waiters = entries[name]?.waiters ?? []
        entries[name]?.waiters = []
        for waiter in waiters { waiter(found) }
    }

    func forgetUnused() {
        let now = loop.monotonicNanoseconds
        entries = entries.filter { $1.due == .max || now - $1.lastUse < Self.unusedNanoseconds }
    }
}
