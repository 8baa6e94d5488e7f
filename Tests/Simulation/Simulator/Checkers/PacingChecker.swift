import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that comparisons between zones give way to a backlog of writes, but not for ever.
final class PacingChecker: Checker {
    let name = "pacing"

    /// What has happened between a node and its relay since the last failed call.
    private struct Pair {
        /// When the last comparison began.
        var compared: TimeSpan
        /// When the last response to a call of a comparison came.
        var repaired: TimeSpan
    }

    /// So many waiting writes are certainly a backlog.
    private static let backlog = 40
    private static let waitMax = 30 * TimeSpan.second
    /// The interval of comparisons, the wait, the last look at the backlog, and a slow ping.
    private static let gapMax = 70 * TimeSpan.second

    /// By host and address.
    private var pairs: [Int: [String: Pair]] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): pairs[host.index] = [:]
        case .rewired: pairs = pairs.mapValues { _ in [:] }
        case .replied(let host, let call, let reply):
            guard case .exchanged(let response) = reply.outcome, response != .later else {
                pairs[host.index]?[call.address] = nil
                break
            }
            if call.request.isRepair { pairs[host.index]?[call.address]?.repaired = world.now }
        case .sent(let host, let call):
            // Without plain links, a false response can end a comparison unseen.
            guard world.slowLinks?.isThin == true, world.options.hasPlainLinks, host.isListening,
                world.host(at: call.address)?.zone != host.zone,
                let peer = world.report(of: call.address, at: host), peer.kind == .own
            else { break }
            if peer.isTarget, peer.isReachable { return judge(call, to: peer, host, world) }
            pairs[host.index]?[call.address] = nil
        default: break
        }
        return nil
    }

    private func judge(_ call: NodeCall, to peer: PeerReport, _ host: Host, _ world: World)
        -> String?
    {
        let (name, pair) = (world.name(of: peer.address), pairs[host.index]?[peer.address])
        if case .exchange(.compare(_, _, let groups)) = call.request, groups?.selection ?? 0 == 0 {
            pairs[host.index]?[peer.address] = Pair(compared: world.now, repaired: world.now)
            let waiting = peer.writesQueued - peer.writesUnderWay
            guard let pair, waiting >= Self.backlog, world.now < pair.compared + Self.waitMax else {
                return nil
            }
            return "\(host.name) compares with \(name) while \(waiting) writes wait for that peer"
        }
        guard let last = pair?.repaired, world.now - last > Self.gapMax,
            host.calls.values.allSatisfy({ $0.address != peer.address || !$0.request.isRepair })
        else { return nil }
        return "\(host.name) has not compared with \(name) for \(Trace.text(world.now - last)) s"
    }
}

extension NodeRequest {
    fileprivate var isRepair: Bool {
        switch self {
        case .exchange(.compare), .exchange(.entries): true
        default: false
        }
    }
}
