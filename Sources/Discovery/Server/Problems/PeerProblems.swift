internal import DiscoveryCore
internal import DiscoveryWire
internal import Synchronization

/// The problems that the peers see with nodes, for this node's dashboard. A peer's status is
/// fetched only when its digest of problems changes, so a healthy cluster makes no such call.
/// Problems of apps are left out, because each node sees them itself. Callable from any thread.
final class PeerProblems: Sendable {
    private struct Fetched {
        let digest: String
        /// Nil while the call is under way.
        var problems: [API.Problem]?
    }

    private let shared: SharedSettings
    /// The reachable peers, with their addresses.
    private let reachable = Mutex<[SharedSettings.Peer: String]>([:])
    private let fetched = Mutex<[SharedSettings.Peer: Fetched]>([:])

    init(shared: SharedSettings) { self.shared = shared }

    /// `members`: this node comes first.
    func follow(_ members: [NodeStatus.Member]) {
        let peers = members.dropFirst().filter(\.isReachable)
        let pairs = peers.compactMap { member in member.peer.map { ($0, member.entry.address) } }
        reachable.withLock { $0 = Dictionary(pairs) { $1 } }
    }

    /// The peers whose status should be fetched now. The caller passes each result to `take`.
    func due(at now: Instant) -> [(peer: SharedSettings.Peer, address: String)] {
        let (heard, reachable) = (shared.heard(at: now), reachable.withLock { $0 })
        return fetched.withLock { fetched in
            fetched = fetched.filter { $1.problems == nil || $1.digest == heard[$0]?.problems }
            return reachable.compactMap { peer, address in
                guard let digest = heard[peer]?.problems, !digest.isEmpty, fetched[peer] == nil
                else { return nil }
                fetched[peer] = Fetched(digest: digest)
                return (peer, address)
            }
        }
    }

    /// After a failed call, `status` is nil, and the peer is due again.
    func take(_ status: API.Status?, of peer: SharedSettings.Peer) {
        fetched.withLock { fetched in
            guard let status else { return fetched[peer] = nil }
            fetched[peer]?.problems = status.problems.filter { !$0.isOfApps }.map {
                $0.seen(by: peer.name)
            }
        }
    }

    func problems(isReadable: (AppKey) -> Bool) -> [API.Problem] {
        let reachable = reachable.withLock { $0 }
        let all = fetched.withLock { $0 }.filter { reachable[$0.key] != nil }
            .sorted { $0.key.name < $1.key.name }.flatMap { $0.value.problems ?? [] }
        return all.compactMap { told in
            var problem = told
            problem.apps.removeAll { name in
                AppKey(env: Array(name.env.utf8), appid: Array(name.appid.utf8)).map(isReadable)
                    != true
            }
            if problem.kind == Problem.Kind.writesRefused.rawValue, problem.apps.isEmpty {
                return nil
            }
            problem.compose()
            return problem
        }
    }
}
