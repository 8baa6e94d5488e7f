/// Changes on their way to a peer, kept so that they can be sent again if they do not arrive.
struct InFlightBatch {
    typealias Write = (key: InstanceKey, write: Outbox.Write)

    var flight = PeerLink.Flight(call: 0, sent: .min)
    var writes: [Write] = []
    var changes: Changes
    /// The positions in `changes.renewals` at which heartbeats begin and end. Urgent renewals come
    /// before them, and queries after them.
    var heartbeats = 0..<0
    /// Since when the oldest of the queries has waited.
    var queriesSince: Instant?
    /// Whether the batch goes beyond the window, and so holds only urgent records.
    let isExpress: Bool
    /// Why the peer has rejected the changes. Then the flight is a ping, which shows whether the
    /// peer objects to them or to every message.
    var rejection: String?
    /// Roughly the bytes of `changes`.
    var size = 0

    var waiting: [UInt64] { writes.flatMap(\.write.waiting) }
    var count: Int { changes.records.count + changes.renewals.count }

    func renewals(of kind: RenewalQueue.Kind) -> ArraySlice<Changes.Renewal> {
        switch kind {
        case .urgent: changes.renewals[..<heartbeats.lowerBound]
        case .heartbeat: changes.renewals[heartbeats]
        case .query: changes.renewals[heartbeats.upperBound...]
        }
    }
}
