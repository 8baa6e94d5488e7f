import DiscoveryCore

/// Answers like a node that holds the same as whoever asks, and writes down what it is asked.
final class Recorder {
    /// Nil: the answers do not name a node, like those of a bilibili node.
    var id: NodeID?
    private(set) var exchanges: [Exchange] = []
    /// Nil: no answer comes, and the caller's time runs out.
    var answer: (Exchange) -> PeerReply.Outcome? = Recorder.agree

    init(id: NodeID?) { self.id = id }

    /// Like a proxy with a limit on the size of requests.
    static func refuseRecords(_ exchange: Exchange) -> PeerReply.Outcome? {
        guard case .changes(let changes) = exchange, !changes.records.isEmpty else {
            return agree(exchange)
        }
        return .refused("answered with HTTP status 413")
    }

    static func agree(_ exchange: Exchange) -> PeerReply.Outcome? {
        switch exchange {
        case .changes: return .answered(.changes(ChangesReply()))
        case .compare: return .answered(.same(isComplete: true))
        case .entries(let entries):
            var differences = Differences()
            differences.bucketCount = entries.buckets.count
            return .answered(.entries(differences))
        case .zoneResults: return .answered(.zoneResults(ZoneResultPage()))
        case .checkRequests: return .answered(.checkResponses([]))
        case .events: return .answered(.events([]))
        case .eventSync, .consumers: return .answered(.later)
        }
    }

    func receive(_ exchange: Exchange) -> PeerReply.Outcome? {
        exchanges.append(exchange)
        return answer(exchange)
    }

    func forget() { exchanges = [] }

    // MARK: What was told

    /// The changes that brought anything.
    var changes: [Changes] {
        exchanges.compactMap {
            guard case .changes(let changes) = $0,
                !changes.records.isEmpty || !changes.renewals.isEmpty
            else { return nil }
            return changes
        }
    }

    var records: [Record] { changes.flatMap(\.records) }

    /// The host names of `records`.
    var hosts: [String] { records.map(\.key.host) }

    /// The host names of all renewals.
    var renewed: [String] {
        changes.flatMap { changes in changes.renewals.map { changes.key(of: $0).host } }
    }

    var comparisons: Int { exchanges.count { if case .compare = $0 { true } else { false } } }

    /// How often the recorder was asked what differs.
    var entriesCount: Int { exchanges.count { if case .entries = $0 { true } else { false } } }
}
