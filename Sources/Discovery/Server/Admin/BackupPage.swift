internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// `/backup` of the admin listener: a snapshot of the node, encoded away from its queue. Needs no
/// store.
final class BackupPage: Sendable {
    private let queue: NodeQueue
    private let store: StoreWriter
    private let memory: MemoryBudget
    private let worker = DispatchQueue(label: "discovery.backup", qos: .utility)
    /// One snapshot at a time, because each keeps replaced instances in memory.
    private let isBusy = Atomic(false)

    private static let snapshot = ReplyHead(
        status: 200, reason: "OK", contentType: "application/octet-stream")
    private static let unavailable = ReplyHead(
        status: 503, reason: "Service Unavailable", contentType: "text/plain; charset=utf-8")

    init(queue: NodeQueue, store: StoreWriter, memory: MemoryBudget) {
        (self.queue, self.store, self.memory) = (queue, store, memory)
    }

    func answer(_ ticket: Ticket, _ loop: LoopHandle) {
        @Sendable func refuse(_ reason: String) {
            loop.reply(ticket, Self.unavailable, SharedBody(Array((reason + "\n").utf8)))
        }
        if isBusy.exchange(true, ordering: .relaxed) {
            return refuse("another backup is being taken: try again")
        }
        worker.async { [self] in
            let body = Result { () throws(MemoryShortage) in try encodeSnapshot() }
            isBusy.store(false, ordering: .relaxed)
            switch body {
            case .success(let body?): loop.reply(ticket, Self.snapshot, body)
            case .success(nil):
                refuse("this node is not ready: ask another node")
            case .failure: refuse(MemoryShortage.message)
            }
        }
    }

    /// Nil if the node is not ready.
    private func encodeSnapshot() throws(MemoryShortage) -> SharedBody? {
        // Read first: the store may be merged right after the snapshot.
        let isPartial = store.mayWithholdRecords
        let snapshot = queue.look { node in
            node.isJoining || node.isTransferring || node.isProtectedAtStart
                ? nil : node.snapshot(at: Clocks.now)
        }
        guard var snapshot else { return nil }
        if isPartial { snapshot.missing = .max }
        var body = ResponseBody(.large, in: memory)
        try body.stream { out, spill throws(MemoryShortage) in
            try SnapshotCoding.append(snapshot, to: &out, spill)
        }
        return try body.finish()
    }
}
