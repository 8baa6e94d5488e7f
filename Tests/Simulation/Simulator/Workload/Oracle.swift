import DiscoveryCore

/// A write of a client as the node that took it stored it.
struct SourceWrite {
    enum Kind { case register, set, cancel }

    let number: Int
    let kind: Kind
    let key: InstanceKey
    /// The version that the node gave the write; `.min` if the write had no effect.
    let version: RecordVersion
    /// The signature of content and status; 0 for a deregistration.
    let signature: UInt64
    let host: Int
    let incarnation: Int
    let time: TimeSpan
    /// The peers that the node could reach when it took the write.
    var healthy: [PeerReport] = []
    /// The hosts that held the instance then. If one of them has removed it since, it knows of the
    /// deregistration.
    var holders: [Int] = []
    /// When the instance that the node held before was registered.
    var registered: WallTime?
    /// The time of its node. A deregistration without effect may be kept by name in this version.
    var wall = WallTime.min
    var isAcknowledged = false
    /// The processes that had the write when it was acknowledged.
    var heldBy: [(host: Int, incarnation: Int)] = []
}

/// All writes of clients in the order of the world's time, also for each instance.
struct Oracle {
    private(set) var writes: [SourceWrite] = []
    private var byKey: [InstanceKey: [Int]] = [:]
    /// Instances with a write whose version is unknown.
    private(set) var uncertain: Set<InstanceKey> = []

    mutating func add(_ write: SourceWrite) {
        writes.append(write)
        byKey[write.key, default: []].append(write.number)
    }

    var nextNumber: Int { writes.count }

    mutating func markUncertain(_ key: InstanceKey) { uncertain.insert(key) }

    mutating func change(_ number: Int, _ change: (inout SourceWrite) -> Void) {
        change(&writes[number])
    }

    /// Whether the write is an update of a registration that a deregistration may have ended.
    func mayBeCancelled(_ write: SourceWrite) -> Bool {
        guard write.kind == .set, let registered = write.registered else { return false }
        return writes(of: write.key).contains {
            $0.kind == .cancel && $0.version.time >= registered
        }
    }

    func writes(of key: InstanceKey) -> [SourceWrite] {
        (byKey[key] ?? []).map { writes[$0] }
    }
}
