internal import DiscoveryCore
internal import DiscoveryWire

/// A write, from its arrival until a node gives a final response.
struct DueWrite {
    let id: Int
    let request: AgentRequest
    let write: ServiceWrite
    /// For a mark, the time of the last heartbeat.
    var arrived: Instant
    /// Whether the agent has acknowledged the write, and so has to deliver it.
    var isKept = false
    var isUnderWay = false
    var retryAt = Instant.longAgo
    /// The last refusal that was logged.
    var complaint = ""

    /// An acknowledged registration with a lease is never delivered, because its program may be
    /// dead by then. It only marks the instance, whose next heartbeat gets "not found".
    var isMark: Bool { isKept && write.kind == .leaseRegistration }

    var byteCount: Int {
        request.headers.reduce(request.body.count + request.target.utf8.count) {
            $0 + $1.name.utf8.count + $1.value.utf8.count
        }
    }

    var isRemoval: Bool {
        request.path.contains("/deregister/") || write.kind == .leaseDeregistration
    }

    var title: String {
        let subject = write.kind == .check ? "the check \(write.checks[0])" : write.service ?? ""
        return "the \(isRemoval ? "deregistration" : "registration") of \(subject)"
    }

    /// Another client may lack the right to the service, so its write replaces nothing.
    func replaces(_ earlier: DueWrite) -> Bool {
        write.replaces(earlier.write) && request.credentials == earlier.request.credentials
            && request.parameter("token") == earlier.request.parameter("token")
    }
}

/// The due writes in the order of their arrival. A write waits only for those of its service.
struct DueWrites {
    static let (countMax, bytesMax) = (1_024, 16 << 20)
    /// Nodes that have just returned get the kept writes of all machines.
    private static let deliveriesMax = 8

    private(set) var all: [DueWrite] = []

    subscript(id: Int) -> DueWrite? {
        get { all.first { $0.id == id } }
        set {
            guard let index = all.firstIndex(where: { $0.id == id }) else {
                return all.append(contentsOf: [newValue].compactMap(\.self))
            }
            if let newValue { all[index] = newValue } else { all.remove(at: index) }
        }
    }

    func hasRoom(for write: DueWrite) -> Bool {
        let kept = all.lazy.filter(\.isKept).map(\.byteCount)
        return kept.count < Self.countMax && kept.reduce(write.byteCount, +) <= Self.bytesMax
    }

    func marks(of service: String?) -> [DueWrite] {
        all.filter { $0.isMark && $0.write.service == service }
    }

    /// The first write whose client would have to wait for a node that does not take a write.
    func firstStuck(nodesHang: Bool) -> DueWrite? {
        let index = all.indices.first { index in
            !all[index].isKept && !all[index].isUnderWay
                && (nodesHang || isBehind(index) { $0.isKept })
        }
        return index.map { all[$0] }
    }

    func ready(at now: Instant, includingKept: Bool) -> [DueWrite] {
        var room = includingKept ? Self.deliveriesMax - all.count { $0.isKept && $0.isUnderWay } : 0
        var ready: [DueWrite] = []
        for index in all.indices where !all[index].isUnderWay && !all[index].isMark {
            if all[index].isKept, room <= 0 || all[index].retryAt > now { continue }
            if isBehind(index, where: { _ in true }) { continue }
            if all[index].isKept { room -= 1 }
            ready.append(all[index])
        }
        return ready
    }

    private func isBehind(_ index: Int, where matches: (DueWrite) -> Bool) -> Bool {
        all[..<index].contains {
            matches($0) && !$0.isMark && all[index].write.waits(for: $0.write)
        }
    }

    /// The kept writes of that service or check which later kept writes make needless.
    func replaced(around write: ServiceWrite) -> [DueWrite] {
        var (later, replaced) = ([DueWrite](), [DueWrite]())
        for due in all.reversed() where due.isKept && due.write.isRelated(to: write) {
            let hasCheckBehind = due.write.kind == .registration && later.last?.write.kind == .check
            if !due.isUnderWay, !hasCheckBehind, later.contains(where: { $0.replaces(due) }) {
                replaced.append(due)
            } else {
                later.append(due)
            }
        }
        return replaced
    }
}
