internal import DiscoveryCore
internal import DiscoveryPlatform
internal import Synchronization

/// When the API server may be called again, by its last header `Retry-After`.
final class RetryAfter: Sendable {
    private static let secondsMax: UInt32 = 60

    private let end = Mutex(Instant.longAgo)

    func note(_ header: String?) {
        guard let seconds = header.flatMap({ UInt32($0) }) else { return }
        let time = Clocks.now.monotonic + min(seconds, Self.secondsMax) * TimeSpan.second
        end.withLock { $0 = time }
    }

    func wait() { Clocks.sleep(for: end.withLock { $0 } - Clocks.now.monotonic) }
}
