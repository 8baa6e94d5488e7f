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
    /// Pings all peers, also before the start, when none is known to be reachable.
    mutating func pingAll(in step: inout Step) -> FanOut {
        var fanOut = FanOut()
        for peer in others {
            let ping = Changes(isSameZone: peers[peer].zone == zone)
            fanOut.missing[call(peer, .changes(ping), in: &step).call] = peers[peer].address
        }
        return fanOut
    }
}
