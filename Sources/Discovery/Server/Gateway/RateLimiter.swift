internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire
internal import Synchronization

/// Limits the requests per second of each client address, so that a busy client delays only itself.
/// Each loop has its own limiter, which the admin page `/clients` also reads.
final class RateLimiter: Sendable {
    struct Client: Sendable {
        let source: SourceAddress
        /// Requests of the last minute, and those of them that came too fast.
        var requests = 0
        var late = 0
    }

    /// A delay is cheaper than a refusal, because a refused client moves to another node and
    /// fetches all its lists again.
    enum Verdict { case serve, postpone, refuse }

    private struct Entry {
        /// At the allowed rate, the requests so far would have taken until this time.
        var due: Int64 = 0
        /// How many requests were postponed in the second that ends at `waitingEnd`.
        var waiting = 0
        var waitingEnd = Int64.min
        var requests = 0
        var late = 0

        /// Counts a request, and returns whether it keeps to the rate.
        mutating func admits(at now: Int64, pause: Int64, burst: Int64) -> Bool {
            requests += 1
            due = max(due, now)
            let isInTime = due + pause - now <= burst
            if isInTime { due += pause } else { late += 1 }
            return isInTime
        }

        /// Returns how many requests wait in this second, with one more.
        mutating func wait(at now: Int64) -> Int {
            if now >= waitingEnd { (waiting, waitingEnd) = (0, now + TimeSpan.second.nanoseconds) }
            waiting += 1
            return waiting
        }
    }

    private struct Table {
        var settings: ClientSettings
        var entries: [SourceAddress: Entry] = [:]
        /// The present minute, and what the one before it has found.
        var minute: Int64 = 0
        var last: [Client] = []
        var lateTotal: UInt64 = 0
    }

    private let table: Mutex<Table>
    /// More clients than that are not told apart: the others are not counted in this minute.
    private static let entriesMax = 65_536
    static let busiestMax = 20
    /// How many requests of one address are postponed in a second. Each waits for a second and is
    /// served then, so without this limit more connections would give a client a higher rate.
    static let waitingMax = 100
    static let rejection = Rejection(
        "this address sends more than limits.client_requests_per_second, and \(waitingMax) of "
            + "its requests wait already: ask less often", refusal: .overloaded)

    init(settings: ClientSettings) { table = Mutex(Table(settings: settings)) }

    func change(to settings: ClientSettings) { table.withLock { $0.settings = settings } }

    /// Counts a request, and decides what becomes of it.
    func judge(_ source: SourceAddress, at now: Int64) -> Verdict {
        table.withLock { table in
            let settings = table.settings
            if settings.mode == .off { return .serve }
            if now / Self.minute != table.minute { Self.endMinute(&table, at: now) }
            if table.entries.count >= Self.entriesMax, table.entries[source] == nil {
                return .serve
            }
            let pause = 1_000_000_000 / Int64(settings.requestsPerSecond)
            let burst = pause * Int64(settings.requestsPerSecond) * Int64(Self.burstSeconds)
            if table.entries[source, default: Entry()].admits(at: now, pause: pause, burst: burst) {
                return .serve
            }
            table.lateTotal += 1
            if settings.mode == .report { return .serve }
            let waiting = table.entries[source, default: Entry()].wait(at: now)
            return waiting > Self.waitingMax ? .refuse : .postpone
        }
    }

    private static let minute: Int64 = 60_000_000_000
    /// A client may send the requests of so many seconds at once.
    static let burstSeconds = 10

    private static func endMinute(_ table: inout Table, at now: Int64) {
        let clients = table.entries.map {
            Client(source: $0.key, requests: $0.value.requests, late: $0.value.late)
        }
        // After a pause the minute before this one had no requests.
        let isLast = now / minute == table.minute + 1
        table.last =
            isLast ? Array(clients.sorted { $0.requests > $1.requests }.prefix(busiestMax)) : []
        table.minute = now / minute
        table.entries = table.entries.compactMapValues { entry in
            entry.due > now
                ? Entry(due: entry.due, waiting: entry.waiting, waitingEnd: entry.waitingEnd) : nil
        }
    }

    /// Requests that came too fast since the start.
    var lateTotal: UInt64 { table.withLock { $0.lateTotal } }

    /// The busiest clients of the last minute, or of the present one if it is the first.
    static func busiest(_ all: [RateLimiter], at now: Int64) -> [Client] {
        var sums: [SourceAddress: Client] = [:]
        for rates in all {
            let clients = rates.table.withLock { table in
                // Nobody has sent a request that is counted since.
                if now / minute > table.minute { endMinute(&table, at: now) }
                return table.last.isEmpty
                    ? table.entries.map {
                        Client(source: $0.key, requests: $0.value.requests, late: $0.value.late)
                    } : table.last
            }
            for client in clients {
                sums[client.source, default: Client(source: client.source)].requests +=
                    client.requests
                sums[client.source, default: Client(source: client.source)].late += client.late
            }
        }
        return Array(sums.values.sorted { $0.requests > $1.requests }.prefix(busiestMax))
    }
}
