internal import DiscoveryHTTP
internal import Dispatch
internal import Synchronization

/// Knows which host names exist. One name that does not resolve makes a proxy refuse its whole
/// configuration. Look-ups run in the background, so that a name server holds up no removal.
final class HostNames: Sendable {
    /// Blocks, and returns the addresses of a name: none if the name does not exist.
    typealias Resolver = @Sendable (String) -> Result<[String], CallFailure>

    private struct Verdict {
        var exists = false
        /// When the name is looked up again, monotonic; `.max` during a look-up.
        var due: UInt64 = 0
    }

    private let verdicts: Mutex<[String: Verdict]>
    private let resolve: Resolver

    static let retryNanoseconds: UInt64 = 30_000_000_000

    /// The names in `written`, the file of an earlier `watch`, exist until a look-up denies them.
    /// Otherwise a start during an outage of DNS would empty the file.
    init(written: String, resolve: @escaping Resolver = NameLookup.addresses(of:)) {
        let words = written.split { !$0.isLetter && !$0.isNumber && !"._-".contains($0) }
        verdicts = Mutex(Dictionary(words.map { (String($0), Verdict(exists: true)) }) { $1 })
        self.resolve = resolve
    }

    /// The names that are not known to exist. Starts the look-ups that are due, and waits for them
    /// up to `seconds`. A failed look-up keeps the last verdict.
    func missing(among names: Set<String>, now: UInt64, seconds: Int = 2) -> Set<String> {
        let due = verdicts.withLock { verdicts in
            verdicts = verdicts.filter { names.contains($0.key) }
            let due = names.filter { verdicts[$0]?.due ?? 0 <= now }
            for name in due { verdicts[name, default: Verdict()].due = .max }
            return Array(due)
        }
        let lookUps = DispatchGroup()
        DispatchQueue(label: "discovery.names").async(group: lookUps) {
            _ = sideBySide(due, threadsMax: 16) { self.lookUp($0, now: now) }
        }
        _ = lookUps.wait(timeout: .now() + .seconds(seconds))
        return verdicts.withLock { verdicts in names.filter { verdicts[$0]?.exists != true } }
    }

    private func lookUp(_ name: String, now: UInt64) {
        let result = resolve(name)
        verdicts.withLock {
            if case .success(let addresses) = result { $0[name]?.exists = !addresses.isEmpty }
            $0[name]?.due = now + Self.retryNanoseconds
        }
    }
}
