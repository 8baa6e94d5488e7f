internal import DiscoveryCore
internal import DiscoveryWire

/// Decides once, for all requests, which node to ask and whether there is an outage.
///
/// A failed or overdue request begins a round, in which all nodes are probed at once. A round
/// without any response is an outage, and rounds go on until a response ends it.
struct Reachability {
    private struct Round {
        let began: Instant
        /// The nodes that have not responded to anything.
        var unresponsive: Set<Int>
        /// The unresponsive nodes whose probe has not failed quickly either.
        var hanging: Set<Int>
    }

    /// With the second until a request is overdue, a program starts within 3 s.
    private static let usualLimit = 1_500 * TimeSpan.millisecond
    private static let interval = TimeSpan.second
    private static let quickFailure = 250 * TimeSpan.millisecond

    let names: [String]
    var failover: Failover<Int>
    var isSuspected = false
    private(set) var outageBegan: Instant?
    /// In an outage: whether asking the nodes would keep a client waiting.
    private(set) var areHanging = false
    private var failure = ""
    private var limit = Self.usualLimit
    private var round: Round?
    private var nextRound = Instant.longAgo
    /// When each probe under way began. A probe outlasts its round, so that slow nodes show.
    private var probes: [Int: Instant] = [:]

    init(_ names: [String]) { (self.names, failover) = (names, Failover(Array(names.indices))) }

    var isOutage: Bool { outageBegan != nil }
    var cause: String { "no node of the registry responds: \(failure)" }

    /// Returns the nodes to probe now.
    mutating func beginRoundIfDue(at now: Instant) -> [Int] {
        guard isSuspected || isOutage, round == nil, now >= nextRound else { return [] }
        let all = Set(names.indices)
        round = Round(began: now, unresponsive: all, hanging: all)
        (isSuspected, nextRound) = (false, now + Self.interval)
        failure = isOutage ? failure : "no response within \(limit / TimeSpan.millisecond) ms"
        let idle = names.indices.filter { probes[$0] == nil }
        for node in idle { probes[node] = now }
        return idle
    }

    /// Returns the nodes that hang, if a round has ended.
    mutating func endRoundIfDue(at now: Instant) -> Set<Int>? {
        guard let ended = round, ended.hanging.isEmpty || now - ended.began >= limit else {
            return nil
        }
        round = nil
        if ended.unresponsive.count == names.count {
            (outageBegan, areHanging) = (outageBegan ?? now, !ended.hanging.isEmpty)
        } else {
            while ended.unresponsive.contains(failover.order[0]) {
                failover.moveOn(from: failover.order[0])
            }
        }
        return ended.hanging
    }

    /// `problem`: nil for a response, which has to be noted afterwards.
    mutating func noteProbe(of node: Int, problem: String?, at now: Instant) {
        let time = now - (probes.removeValue(forKey: node) ?? now)
        if let problem {
            failure = "\(names[node]): \(problem)"
            if time < Self.quickFailure { round?.hanging.remove(node) }
        } else if time < Self.usualLimit {
            limit = Self.usualLimit
        } else if isOutage {
            // Nodes that are this slow would otherwise never get a write. If they were only frozen,
            // one more round brings the usual limit back.
            (limit, isSuspected) = (2 * time, true)
        }
    }

    mutating func noteResponse(of node: Int) {
        round?.unresponsive.remove(node)
        round?.hanging.remove(node)
        guard isOutage else { return }
        (outageBegan, areHanging) = (nil, false)
        while failover.order[0] != node { failover.moveOn(from: failover.order[0]) }
    }
}
