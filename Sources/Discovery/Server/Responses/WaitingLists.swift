internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit

/// The lists that wait for their loop to send them. One for each loop, on its thread.
///
/// Consumers that wait for the same lists share one entry, which keeps only the newest version.
/// Later consumers bring newer versions. If none does, the entry is refreshed from the registry.
final class WaitingLists {
    final class Entry {
        fileprivate var encoded: EncodedResponse
        fileprivate var consumerCount = 0
        /// When the version came, or was last compared with the registry.
        fileprivate var checked: Instant

        fileprivate init(_ encoded: EncodedResponse, at now: Instant) {
            self.encoded = encoded
            checked = now
        }
    }

    /// A large list takes some ten milliseconds to encode, which sending then lacks on one core.
    static let refreshInterval = 250 * TimeSpan.millisecond

    private var entries: [ResponseSubject: Entry] = [:]
    /// One refresh at a time, so that refreshes leave the encoder to consumers without any list.
    private var isRefreshing = false
    private let newest: ([AppView], Instant) -> [AppView]
    private let encode: (Outcome, ResponseSubject) -> Void

    /// `newest` reads the registry. `encode` starts a job, whose result goes to `refreshed`.
    init(
        newest: @escaping ([AppView], Instant) -> [AppView],
        encode: @escaping (Outcome, ResponseSubject) -> Void
    ) {
        self.newest = newest
        self.encode = encode
    }

    /// Calls `send` with the newest version when the loop has room for it.
    func add(_ encoded: EncodedResponse, on loop: EventLoop, send: @escaping (Response) -> Void) {
        guard let flow = encoded.flow else { return send(encoded.response) }
        let entry = join(encoded, at: loop.now)
        loop.whenSending(in: flow) { [self] in send(leave(entry, at: loop.now)) }
    }

    func join(_ encoded: EncodedResponse, at now: Instant) -> Entry {
        let entry = entries[encoded.subject] ?? Entry(encoded, at: now)
        if entry.consumerCount == 0 { entries[encoded.subject] = entry }
        entry.consumerCount += 1
        update(entry, with: encoded, at: now)
        return entry
    }

    func leave(_ entry: Entry, at now: Instant) -> Response {
        entry.consumerCount -= 1
        if entry.consumerCount == 0 {
            entries[entry.encoded.subject] = nil
        } else if !isRefreshing, now - entry.checked >= Self.refreshInterval {
            refresh(entry, at: now)
        }
        return entry.encoded.response
    }

    /// Nil: the memory has run out, and the consumers get the version that exists.
    func refreshed(_ encoded: EncodedResponse?, at now: Instant) {
        isRefreshing = false
        guard let encoded, let entry = entries[encoded.subject] else { return }
        update(entry, with: encoded, at: now)
    }

    /// A list replaces an equal version too, because it may have later times of heartbeats.
    private func update(_ entry: Entry, with encoded: EncodedResponse, at now: Instant) {
        if encoded.isEarlier(than: entry.encoded) { return }
        if entry.encoded.isEarlier(than: encoded) { entry.checked = now }
        entry.encoded = encoded
    }

    /// A list that has become empty stays as it is, because only Core may take a consumer's last
    /// instances away. Each list has its own timestamp, so the other lists are still refreshed.
    private func refresh(_ entry: Entry, at now: Instant) {
        entry.checked = now
        guard case .apps(_, let missing) = entry.encoded.subject.content else { return }
        let waiting = entry.encoded.lists
        let lists = zip(waiting, newest(waiting, now)).map { old, new in
            ListIdentity(of: old) == ListIdentity(of: new) && old.isEarlier(than: new) ? new : old
        }
        if lists.elementsEqual(waiting, by: ===) { return }
        isRefreshing = true
        encode(.apps(lists, missing: missing), entry.encoded.subject)
    }
}

extension WaitingLists {
    convenience init(loop: Int, context: GatewayContext) {
        self.init { lists, now in
            context.queue.look { node in lists.map { node.newest($0, at: now) } }
        } encode: { outcome, subject in
            context.large.refresh(outcome, of: subject, for: Ticket(ownOf: loop))
        }
    }
}

extension EventLoop {
    var now: Instant { Instant(Int64(clamping: monotonicNanoseconds)) }
}
