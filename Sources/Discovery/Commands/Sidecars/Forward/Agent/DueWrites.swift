internal import DiscoveryCore
internal import DiscoveryHTTP

/// A write, from its arrival until a node gives a final response.
struct DueWrite {
    enum Duty {
        /// The client waits for the response.
        case awaited
        /// The agent has acknowledged the write, and so has to deliver it.
        case kept
        /// A node has taken this registration before an outage. It goes out again only if a
        /// heartbeat gets "not found", as it would from its client.
        case repeatedIfLost
    }

    var id: Int
    let request: AgentRequest
    var write: ServiceWrite
    var home: ClusterHome
    /// The arrival, or the last heartbeat or equal report since.
    var lastSign: Instant
    var duty = Duty.awaited
    var isSaved = false
    var isUnderWay = false
    /// Whether the provider has shown life since a node has returned.
    var isAlive = false
    /// When the write, or the probe of its port, may be tried again.
    var retryAt = Instant.longAgo
    /// The last refusal that was logged.
    var complaint = ""

    var waitsForLife: Bool { duty != .awaited && write.needsLife && !isAlive }

    var byteCount: Int {
        request.headers.fields.reduce(request.body.count + request.target.utf8.count) {
            $0 + $1.name.utf8.count + $1.value.utf8.count
        }
    }

    /// Another client may lack the right to the service, so its write replaces no kept write.
    func replaces(_ earlier: DueWrite) -> Bool {
        guard earlier.id < id, earlier.duty != .awaited, write.replaces(earlier.write) else {
            return false
        }
        let (one, other) = (request, earlier.request)
        return earlier.duty == .repeatedIfLost
            || one.tokens == other.tokens && one.client == other.client
                && one.query["token"] == other.query["token"]
    }

    /// The order of related writes. A replaced write waits too, so that it still goes out if its
    /// successor is refused or never shows life.
    func waits(for other: DueWrite) -> Bool {
        if other.isUnderWay || other.replaces(self) { return true }
        if replaces(other) { return false }
        // No service waits for a check, which a node can refuse for as long as a partition lasts.
        if write.isOfService, !other.write.isOfService { return false }
        return other.id < id
            || duty == .kept && !write.isOfService && other.write.kind == .registration
    }
}

/// The due writes in the order of their arrival. A write waits only for those of its service.
struct DueWrites {
    static let (countMax, bytesMax) = (1_024, 16 << 20)
    /// Nodes that have just returned get the kept writes of all machines.
    private static let deliveriesMax = 8

    private(set) var all: [DueWrite] = []

    subscript(id: Int) -> DueWrite? {
        get { all.last { $0.id == id } }
        set {
            guard let index = all.lastIndex(where: { $0.id == id }) else {
                return all.append(contentsOf: [newValue].compactMap(\.self))
            }
            if let newValue { all[index] = newValue } else { all.remove(at: index) }
        }
    }

    func hasRoom(for write: DueWrite) -> Bool {
        let kept = all.lazy.filter { $0.duty == .kept && !write.replaces($0) }.map(\.byteCount)
        return kept.count < Self.countMax && kept.reduce(write.byteCount, +) <= Self.bytesMax
    }

    /// The other writes of the same service or check, without those for another cluster.
    func related(to due: DueWrite, in home: ClusterHome) -> [DueWrite] {
        all.indices.filter { all[$0].write.isRelated(to: due.write) }.map { all[$0] }
            .filter { $0.id != due.id && $0.home.admits(home) }
    }

    /// The first write whose client would have to wait for a node that does not take a write.
    func firstStuck(nodesHang: Bool, in home: ClusterHome) -> DueWrite? {
        all.first { due in
            due.duty == .awaited && !due.isUnderWay
                && (nodesHang
                    || related(to: due, in: home).contains {
                        $0.duty != .awaited && due.waits(for: $0)
                    })
        }
    }

    /// The writes that can go out now. No two of them are related.
    func ready(at now: Instant, includingKept: Bool, in home: ClusterHome) -> [DueWrite] {
        let underWay = all.count { $0.duty != .awaited && $0.isUnderWay }
        var room = includingKept ? Self.deliveriesMax - underWay : 0
        var ready: [DueWrite] = []
        for due in all where !due.isUnderWay && !due.waitsForLife {
            if due.duty != .awaited, room <= 0 || due.retryAt > now || !due.home.admits(home) {
                continue
            }
            if related(to: due, in: home).contains(where: due.waits) { continue }
            if ready.contains(where: { $0.write.isRelated(to: due.write) }) { continue }
            if due.duty != .awaited { room -= 1 }
            ready.append(due)
        }
        return ready
    }
}
