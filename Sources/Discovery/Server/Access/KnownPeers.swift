internal import DiscoveryPlatform
internal import Synchronization

/// What a running node learns about addresses, for `PeerGuard`. Callable from any thread.
final class KnownPeers: Sendable {
    private struct State {
        var ownAddress = ""
        var seeds: Set<IPAddress> = []
        var hasSeedNames = false
        /// The cluster token that each address has last shown.
        var tokens: [IPAddress: [UInt8]] = [:]
    }

    /// Nodes in a cloud come and go. Those that stay show their tokens again within seconds.
    private static let tokensMax = 4_096

    private let state = Mutex(State())

    /// As this node announces itself.
    var ownAddress: String {
        get { state.withLock { $0.ownAddress } }
        set { state.withLock { $0.ownAddress = newValue } }
    }

    var hasSeedNames: Bool { state.withLock { $0.hasSeedNames } }

    /// `addresses`: the IP literals of a name, as far as they are known.
    func setSeeds(_ seeds: [ServerAddress], addresses: (String) -> [String]) {
        let hosts = seeds.flatMap { $0.isName ? addresses($0.host) : [$0.host] }
        state.withLock {
            $0.seeds = Set(hosts.compactMap(IPAddress.init))
            $0.hasSeedNames = seeds.contains(where: \.isName)
        }
    }

    func isSeed(_ address: IPAddress) -> Bool { state.withLock { $0.seeds.contains(address) } }

    func note(_ token: [UInt8], from address: IPAddress) {
        state.withLock {
            if $0.tokens.count >= Self.tokensMax { $0.tokens = [:] }
            $0.tokens[address] = token
        }
    }

    func token(of address: IPAddress) -> [UInt8]? { state.withLock { $0.tokens[address] } }
}
