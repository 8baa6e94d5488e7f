internal import DiscoveryCore
internal import Synchronization

/// The apps whose writes the ACLs keep refusing. Callable from any thread.
final class RefusedWrites: Sendable {
    private struct Refusals {
        let first: Instant
        var last: Instant
        var count = 0
    }

    private static let lifetime = 2 * TimeSpan.minute
    /// Somebody who tries a command with the wrong token stays below these.
    private static let (countMin, spanMin) = (3, 10 * TimeSpan.second)
    /// Callers choose the names.
    private static let appsMax = 1_000

    private let apps = Mutex<[AppKey: Refusals]>([:])

    func note(_ app: AppKey, at now: Instant) {
        apps.withLock { all in
            guard all.count < Self.appsMax || all[app] != nil else { return }
            var refusals = all[app] ?? Refusals(first: now, last: now)
            (refusals.last, refusals.count) = (now, refusals.count + 1)
            all[app] = refusals
        }
    }

    /// In the order of their names. Forgets the apps that have not been refused lately.
    func persistent(at now: Instant) -> [AppKey] {
        apps.withLock { all in
            all = all.filter { now - $0.value.last < Self.lifetime }
            return all.filter { $1.count >= Self.countMin && $1.last - $1.first >= Self.spanMin }
                .keys
        }.sorted { $0.precedes(before: $1) }
    }
}
