/// The requests for indirect checks that wait for one peer, by the index in `CheckTable`, and the
/// requests under way.
struct IndirectCheckQueue {
    struct Flight {
        struct Item {
            let index: Int
            /// `CheckedInstance.created`.
            let created: Instant
            /// From when on runs count as recent; nil if no response is wanted.
            let since: Instant?
        }

        let sent: Instant
        let items: [Item]
    }

    /// host:port.
    let peer: String
    private var order = Queue<Int>()
    /// Whether there is news. Never walked: the order differs from run to run.
    private var waiting: [Int: Bool] = [:]
    var flight: Flight?

    init(peer: String) { self.peer = peer }

    /// One message per peer is under way at a time.
    var isReady: Bool { flight == nil && !order.isEmpty }
    var isIdle: Bool { flight == nil && order.isEmpty }

    mutating func append(_ index: Int, hasNews: Bool) {
        let old = waiting[index]
        waiting[index] = hasNews || old == true
        if old == nil { order.append(index) }
    }

    mutating func popFirst() -> (index: Int, hasNews: Bool)? {
        order.popFirst().map { ($0, waiting.removeValue(forKey: $0) == true) }
    }
}
