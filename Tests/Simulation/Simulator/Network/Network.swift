import DiscoveryBilibiliNodes
import DiscoveryCore

/// What happens to messages between hosts: cuts, losses, delays, duplicates and garbage.
struct Network {
    private let hostCount: Int
    private var cuts: [Int]
    private var zoneCuts: [Int]
    private var firewalls: [Int]
    private var machineCuts: [Int]
    private var random: SplitMix64
    private var loss: Int
    private var clientLoss: Int
    private var duplication: Int
    private var slowness: Int
    private var garbage: Int
    private let slowestDelay: TimeSpan
    private static let zonesMax = 4

    init(_ options: Options, hostCount: Int) {
        self.hostCount = hostCount
        cuts = Array(repeating: 0, count: hostCount * hostCount)
        firewalls = cuts
        machineCuts = Array(repeating: 0, count: hostCount * options.providers)
        zoneCuts = Array(repeating: 0, count: Network.zonesMax * Network.zonesMax)
        random = SplitMix64(seed: options.seed, stream: 5)
        loss = options.faults.contains(.loss) ? options.loss : 0
        clientLoss = options.faults.contains(.clientLoss) ? options.loss : 0
        duplication = options.faults.contains(.duplication) ? options.duplication : 0
        slowness = options.faults.contains(.delays) ? options.slowness : 0
        garbage = options.faults.contains(.garbage) ? options.garbage : 0
        slowestDelay = options.slowestDelay
    }

    mutating func endPartition() {
        for index in cuts.indices { (cuts[index], firewalls[index]) = (0, 0) }
        for index in machineCuts.indices { machineCuts[index] = 0 }
        for index in zoneCuts.indices { zoneCuts[index] = 0 }
        (loss, clientLoss, duplication, slowness, garbage) = (0, 0, 0, 0, 0)
    }

    /// Cuts are counted, because two faults may cut the same way.
    mutating func cut(from: Int, to: Int, isCut: Bool) {
        let index = from * hostCount + to
        cuts[index] = max(0, cuts[index] + (isCut ? 1 : -1))
    }

    mutating func cutZone(from: Int, to: Int, isCut: Bool) {
        let index = from * Network.zonesMax + to
        zoneCuts[index] = max(0, zoneCuts[index] + (isCut ? 1 : -1))
    }

    mutating func firewall(from: Int, to: Int, isOn: Bool) {
        firewalls[from * hostCount + to] += isOn ? 1 : -1
    }

    mutating func cut(machine: Int, from host: Int, isCut: Bool) {
        machineCuts[machine * hostCount + host] += isCut ? 1 : -1
    }

    func isCut(machine: Int, from host: Host) -> Bool {
        machineCuts[machine * hostCount + host.index] > 0
    }

    /// Whether a firewall drops the calls of one host to another.
    func dropsCalls(from: Host, to: Host) -> Bool {
        from !== to && firewalls[from.index * hostCount + to.index] > 0
    }

    /// Whether calls get there, and their responses back.
    func carriesCalls(from: Host, to: Host) -> Bool {
        !isCut(from: from, to: to) && !isCut(from: to, to: from) && !dropsCalls(from: from, to: to)
    }

    func isCut(from: Host, to: Host) -> Bool {
        cuts[from.index * hostCount + to.index] > 0
            || zoneCuts[from.zone * Network.zonesMax + to.zone] > 0
    }

    /// How long a message takes, nil if it never arrives. `request`: nil for a response.
    mutating func delay(of request: NodeRequest?, from: Host, to: Host) -> TimeSpan? {
        var repeated = TimeSpan.zero
        for case (let defect?, let way) in [
            (from.defect, Defect.Direction.outgoing), (to.defect, .incoming),
        ] {
            guard let delay = defect.delay(of: request, way, &random) else { return nil }
            repeated += delay
        }
        let base =
            from.zone == to.zone
            ? random.time(TimeSpan.millisecond / 20...TimeSpan.millisecond)
            : random.time(TimeSpan.millisecond...20 * TimeSpan.millisecond)
        let isLost = random.chance(loss)
        let isSlow = random.chance(slowness)
        let extra = isSlow ? random.time(.zero...slowestDelay) : .zero
        if isLost || isCut(from: from, to: to) { return nil }
        return base + extra + repeated + from.extraDelay + to.extraDelay
    }

    /// When a duplicate of the message arrives, if the network makes one.
    mutating func secondDelay(after delay: TimeSpan) -> TimeSpan? {
        random.chance(duplication) ? delay + random.time(.zero...3 * TimeSpan.second) : nil
    }

    /// The answer that arrives if something between the nodes answers instead of the host. It does
    /// not name a node.
    mutating func spoiled(_ request: NodeRequest?) -> PeerAnswer? {
        guard let request, random.chance(garbage) else { return nil }
        let outcome: PeerAnswer.Outcome
        switch (random.number(0...4), request) {
        case (0, _): outcome = .unable("HTTP 503")
        case (1, _): outcome = .refused("HTTP 400")
        case (2, _): outcome = .notAdmitted("no seed of this node")
        case (_, .exchange): outcome = .exchanged(.same(isComplete: true))
        case (_, .fetchAll):
            outcome = .all(BilibiliHoldings([], skipped: 0, buckets: World.bucketCount))
        case (_, .nodes), (_, .write), (_, .set): outcome = .answered(code: -500, nil)
        }
        return PeerAnswer(node: nil, outcome: outcome)
    }

    /// How long a message between a client and a host takes; nil if it never arrives.
    mutating func clientDelay(_ host: Host) -> TimeSpan? {
        let base = random.time(TimeSpan.millisecond / 50...2 * TimeSpan.millisecond)
        return random.chance(clientLoss) ? nil : base + host.extraDelay
    }
}
