/// What a bilibili node or a node of release 1.0 lacks. Later releases state their `Capabilities`.
struct Gaps: OptionSet {
    let rawValue: UInt8

    /// The replication protocol: the peer is sent one write at a time, and knows no drains, no
    /// events and no ages. Its responses do not name a process.
    static let exchange = Gaps(rawValue: 1)
    /// Crash reports, checks and declared lifetimes.
    static let health = Gaps(rawValue: 2)

    /// The gaps of a peer that has responded. `node`: nil for a bilibili node. Release 1.0 speaks
    /// only version 1 of the replication protocol.
    static func of(_ node: NodeID?, _ version: ExchangeVersion) -> Gaps {
        node == nil ? [.exchange, .health] : version == .v1 ? .health : []
    }

    /// Whether two versions of an instance come from one write of its client.
    func isSameWrite(_ one: RecordVersion, _ other: RecordVersion) -> Bool {
        one == other
            || (one.isOfSameWrite(as: other) && contains(.health))
    }

    /// Whether to keep quiet about an eviction. Release 1.0 knows only the node's own lease, and
    /// would respond with an instance whose heartbeat is younger than that.
    func contestsEviction(heartbeatAge: TimeSpan, _ settings: NodeSettings) -> Bool {
        contains(.health) && (.zero..<settings.overdueAfter).contains(heartbeatAge)
    }
}

extension PeerReport.Kind {
    init(_ node: NodeID?, _ gaps: Gaps) {
        self = gaps.contains(.exchange) ? .bilibili : node == nil ? .unknown : .own
    }
}
