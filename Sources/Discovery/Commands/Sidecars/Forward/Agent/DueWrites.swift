internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform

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

    /// What has become of the provider's port since its last sign.
    enum Port {
        case own, closed
        /// Another service has registered with the closed port, which so shows no life any more.
        case lost
    }

    var id: Int
    var request: AgentRequest
    var write: ServiceWrite
    var home: ClusterHome
    /// The arrival, or the last heartbeat or equal report since.
    var lastSign: Instant
    /// When the client was told that the write has succeeded. To a node, the write is that old.
    var acknowledged = Instant.max
    var duty = Duty.awaited
    var isSaved = false
    var isUnderWay = false
    /// Whether the provider has shown life since a node has returned.
    var isAlive = false
    var port = Port.own
    /// When the write, or the probe of its port, may be tried again.
    var retryAt = Instant.longAgo
    /// The last refusal that was logged.
    var complaint = ""

    var waitsForLife: Bool { duty != .awaited && write.needsLife && !isAlive }

    func takesPort(of other: DueWrite) -> Bool {
        other.port == .closed && write.place != nil && write.place == other.write.place
            && request.client == other.request.client && write.service != other.write.service
    }

    var byteCount: Int {
        request.headers.fields.reduce(request.body.count + request.target.utf8.count) {
            $0 + $1.name.utf8.count + $1.value.utf8.count
        }
    }

    /// With another token, a Consul ID may name another team's service.
    func replaces(_ earlier: DueWrite) -> Bool {
        earlier.id < id && earlier.duty != .awaited && write.replaces(earlier.write)
            && (write.lease != nil || hasCaller(of: earlier))
    }

    /// Whether the earlier write is needless even before a node has taken this one. Another client
    /// may lack the right to the service, and a registration may be refused or show no life.
    func erases(_ earlier: DueWrite) -> Bool {
        replaces(earlier) && hasCaller(of: earlier)
            && (earlier.write.kind != .deregistration || write.kind != .registration)
    }

    private func hasCaller(of other: DueWrite) -> Bool {
        request.tokens == other.request.tokens && request.client == other.request.client
            && request.query["token"] == other.request.query["token"]
    }

    /// The related writes that hold this write back. A replaced write waits for its
    /// successor, and nothing waits for a replaced write, so there is no cycle.
    func blockers(among related: [DueWrite]) -> [DueWrite] {
        if let other = related.first(where: { $0.isUnderWay || $0.replaces(self) }) {
            return [other]
        }
        return related.filter { other in
            // No service waits for a check, which a node can refuse for as long as a partition
            // lasts.
            if write.isOfService, !other.write.isOfService { return false }
            let follows = duty == .kept && !write.isOfService && other.write.kind == .registration
            return (other.id < id || follows) && !replaces(other)
                && !related.contains { $0.replaces(other) }
        }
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
        let kept = all.lazy.filter { $0.duty == .kept && !write.erases($0) }.map(\.byteCount)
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
            guard due.duty == .awaited, !due.isUnderWay else { return false }
            let blockers = due.blockers(among: related(to: due, in: home))
            return nodesHang && due.write.mayBeKept || blockers.contains { $0.duty != .awaited }
        }
    }

    /// The writes that can go out now. No two of them are related.
    func ready(at now: Instant, includingKept: Bool, in home: ClusterHome) -> [DueWrite] {
        let underWay = all.count { $0.duty != .awaited && $0.isUnderWay }
        var room = includingKept ? Self.deliveriesMax - underWay : 0
        var ready: [DueWrite] = []
        // Hundreds of replaced writes may wait for a lease, and each search takes all writes.
        lazy var latest = Dictionary(
            all.filter { $0.home.admits(home) }.map { ($0.write.service, $0.id) }
        ) { $1 }
        for due in all where !due.isUnderWay && !due.waitsForLife {
            if due.duty != .awaited, room <= 0 || due.retryAt > now || !due.home.admits(home) {
                continue
            }
            if due.duty == .kept, due.write.lease != nil, latest[due.write.service] != due.id {
                continue
            }
            guard due.blockers(among: related(to: due, in: home)).isEmpty else { continue }
            if ready.contains(where: { $0.write.isRelated(to: due.write) }) { continue }
            if due.duty != .awaited { room -= 1 }
            ready.append(due)
        }
        return ready
    }
}
