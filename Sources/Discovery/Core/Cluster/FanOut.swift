/// The calls of one query to all peers. Their results say nothing about a peer's state.
struct FanOut {
    /// The addresses of the peers that have not responded yet, by the number of the call.
    fileprivate var missing: [UInt64: String] = [:]
    /// The addresses of the peers that have given no answer.
    var unheard: [String] = []

    var isDone: Bool { missing.isEmpty }

    /// The addresses of the peers that have not answered so far.
    var addresses: Set<String> { Set(missing.values).union(unheard) }

    func awaits(_ call: UInt64) -> Bool { missing[call] != nil }

    /// Returns the address that the call has gone to.
    mutating func take(_ call: UInt64) -> String? { missing.removeValue(forKey: call) }
}

extension Cluster {
    /// A bilibili node has no events, so it is not missed when `why` asks for some.
    mutating func fanOut(_ query: Exchange, in step: inout Step) -> FanOut {
        var fanOut = fanOut(query, in: &step) { !$0.gaps.contains(.exchange) }
        if case .events = query { return fanOut }
        for peer in others where peers[peer].isReachable && peers[peer].gaps.contains(.exchange) {
            fanOut.unheard.append(peers[peer].address)
        }
        return fanOut
    }

    /// Leaves out the reachable peers that have nothing to say.
    mutating func fanOut(_ query: Exchange, in step: inout Step, canRespond: (Peer) -> Bool)
        -> FanOut
    {
        var fanOut = FanOut()
        for peer in others {
            if !peers[peer].isReachable {
                fanOut.unheard.append(peers[peer].address)
            } else if canRespond(peers[peer]) {
                fanOut.missing[call(peer, query, in: &step).call] = peers[peer].address
            }
        }
        return fanOut
    }

    /// Pings all peers, also before the start, when none is known to be reachable.
    mutating func pingAll(in step: inout Step) -> FanOut {
        var fanOut = FanOut()
        for peer in others {
            let ping = Changes(isSameZone: peers[peer].zone == zone)
            fanOut.missing[call(peer, .changes(ping), in: &step).call] = peers[peer].address
        }
        return fanOut
    }

    /// Asks one of the peers once more, unless it has left the cluster.
    mutating func ask(
        _ address: String, _ query: Exchange, for fanOut: inout FanOut, in step: inout Step
    ) {
        guard let peer = others.first(where: { peers[$0].address == address }) else { return }
        fanOut.missing[call(peer, query, in: &step).call] = address
    }
}
