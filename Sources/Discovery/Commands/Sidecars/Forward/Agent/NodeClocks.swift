internal import DiscoveryCore
internal import DiscoveryPlatform

/// The time at each address, as its statements show it. The one that is furthest ahead counts, so
/// that neither a slow response nor a wrong clock behind a load balancer makes a node refuse
/// writes.
struct NodeClocks {
    typealias Sample = (milliseconds: Int64, taken: Instant)

    /// A clock that was set back is followed after this time.
    private static let sampleLifetime = TimeSpan.minute

    /// Stands in for an address that has stated nothing yet.
    var own: Sample = (0, Instant(0))
    private var stated: [ServerAddress: Sample] = [:]

    func milliseconds(of node: ServerAddress, at time: Instant) -> Int64 {
        let sample = stated[node] ?? own
        return sample.milliseconds &+ (time - sample.taken) / TimeSpan.millisecond
    }

    mutating func note(_ clock: Int64, of node: ServerAddress, at now: Instant) {
        let isFresh = stated[node].map { now - $0.taken < Self.sampleLifetime } ?? false
        if !isFresh || clock > milliseconds(of: node, at: now) { stated[node] = (clock, now) }
    }
}
