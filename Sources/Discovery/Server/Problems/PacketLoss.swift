internal import DiscoveryCore
internal import DiscoveryHTTP
internal import Glibc
internal import Synchronization

/// Finds the peers to which many packets are lost. TCP repeats these packets, so the calls succeed
/// and nothing else shows the fault. Callable from any thread.
final class PacketLoss: Sendable {
    /// Counts in which a packet loses half its weight every ten seconds.
    private struct Estimate {
        var sent = 0.0
        var repeated = 0.0
        var time: Instant

        mutating func age(until now: Instant) {
            let factor = exp2(-Double(max(0, (now - time) / TimeSpan.millisecond)) / 10_000)
            (sent, repeated, time) = (sent * factor, repeated * factor, max(now, time))
        }

        /// On an idle link, a few losses in a row can be chance.
        var isLossy: Bool { repeated >= max(5, 0.15 * sent) }
    }

    /// By the peer's address.
    private let estimates = Mutex<[String: Estimate]>([:])

    func note(_ packets: PacketCounts, to peer: String, at now: Instant) {
        estimates.withLock { estimates in
            var estimate = estimates[peer] ?? Estimate(time: now)
            estimate.age(until: now)
            estimate.sent += Double(packets.sent)
            estimate.repeated += Double(packets.repeated)
            estimates[peer] = estimate
        }
    }

    /// Also forgets the peers that are no longer called.
    func lossyPeers(at now: Instant) -> Set<String> {
        estimates.withLock { estimates in
            for peer in Array(estimates.keys) { estimates[peer]?.age(until: now) }
            estimates = estimates.filter { $0.value.sent >= 0.1 }
            return Set(estimates.filter(\.value.isLossy).keys)
        }
    }
}
