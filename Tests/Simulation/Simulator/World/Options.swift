import DiscoveryCore

/// What a world is like, drawn from the seed. To narrow a failure down, kinds of faults are taken
/// out afterwards, and numbers are made smaller.
package struct Options: Sendable {
    package var seed: UInt64
    /// How many nodes each zone has.
    var nodes: [Int] = [1]
    /// The indexes of the nodes that are bilibili nodes.
    var bilibiliNodes: [Int] = []
    var providers = 10
    var watchers = 5
    var apps = 3
    /// How long faults happen, seconds.
    var seconds = 60
    var lease = 90 * TimeSpan.second
    var pollHold = 30 * TimeSpan.second
    var ceiling = TimeSpan.hour
    /// The chances that a message is lost, and that it is delivered twice, permille.
    var loss = 0
    var duplication = 0
    /// Chance that a message takes up to `slowestDelay`, permille.
    var slowness = 0
    var slowestDelay = 5 * TimeSpan.second
    /// The links between zones, in a world with `slowLinks`.
    var link = SlowLinks.Quality(roundTrip: 300 * TimeSpan.millisecond, bytesPerSecond: 125_000)
    /// The chance that an answer is replaced by nonsense, permille.
    var garbage = 0
    /// How many faults are drawn of each kind that happens at certain times.
    var faultsEach = 2
    var faults: Set<FaultKind> = []
    /// Faults at given times instead of drawn ones.
    var script: [(at: TimeSpan, fault: Fault)] = []
    /// The release of each start of a host, counted from 1, instead of a drawn one.
    var releases: (@Sendable (_ host: Int, _ start: Int) -> Release)?
    /// The average time between two changes of one provider.
    var changeInterval = 20 * TimeSpan.second
    /// How long startup protection lasts, if there is any. The default is that of production.
    private var protection = TimeSpan.minute
    private var isOutboxTight = false
    /// Whether providers do only what a script tells them.
    var isQuiet = false
    /// The name of a checker that is to judge alone, so that no other fails before it.
    package var onlyChecker: String?

    /// Kinds of faults that were added or taken out after drawing.
    private var added: [FaultKind] = []
    private var removed: [FaultKind] = []

    package init(seed: UInt64) {
        self.seed = seed
        var random = SplitMix64(seed: seed, stream: 1)
        // Small worlds more often than large ones: they find nearly as much in a third of the time.
        let zones = [1, 1, 1, 2, 2, 3][random.number(0...5)]
        let sizes = [[1, 2, 2, 3, 3, 3, 4, 5, 7], [1, 2, 2, 3], [1, 2]][zones - 1]
        nodes = (0..<zones).map { _ in sizes[random.number(0...sizes.count - 1)] }
        let count = nodes.reduce(0, +)
        providers = random.number(1...30)
        watchers = random.number(1...12)
        apps = random.number(1...4)
        seconds = random.number(20...(random.chance(250) ? 180 : 90))
        if random.chance(500) {
            // Not shorter, because nodes renew their own instances every 30 s.
            lease = random.number(50...60) * TimeSpan.second
            seconds = min(seconds, 120)
        }
        pollHold = random.chance(300) ? 30 * TimeSpan.second : 8 * TimeSpan.second
        ceiling = random.chance(300) ? 3 * lease : TimeSpan.hour
        let kinds = FaultKind.drawnTogether
        for kind in kinds where random.chance(350) { faults.insert(kind) }
        // Some seeds have no fault, and some only one kind, because they are easy to understand.
        switch random.number(0...9) {
        case 0: faults = []
        case 1...2: faults = [kinds[random.number(0...kinds.count - 1)]]
        default: break
        }
        loss = random.number(1...200)
        duplication = random.number(1...100)
        slowness = random.number(1...100)
        let slowest = random.chance(100) ? TimeSpan.minute : 8 * TimeSpan.second
        slowestDelay = random.time(TimeSpan.millisecond...slowest)
        garbage = random.number(1...100)
        faultsEach = random.number(1...3)
        changeInterval = random.number(3...40) * TimeSpan.second
        if faults.contains(.bilibiliNodes), count > 1 {
            for node in 0..<count where random.chance(400) { bilibiliNodes.append(node) }
            if bilibiliNodes.count == count { bilibiliNodes.removeLast() }
        }
        // A bilibili node forgets nodes that are not in its registry, even its seeds.
        if !bilibiliNodes.isEmpty { faults.remove(.fewSeeds) }
        drawLater()
        drawHealth()
        var actions = SplitMix64(seed: seed, stream: 11)
        if faults.contains(.checks), actions.chance(600) { faults.insert(.actions) }
        if faults.contains(.actions), actions.chance(300) { faults.insert(.successors) }
        if faults.contains(.actions), actions.chance(400) { faults.insert(.mirrors) }
        if faults.contains(.actions), actions.chance(400) { faults.insert(.movers) }
        if faults.contains(.actions), actions.chance(500) { faults.insert(.keptWrites) }
        // Mostly where the checkers know already that an instance may be out against its client.
        var traffic = SplitMix64(seed: seed, stream: 12)
        let chance = faults.isDisjoint(with: [.checks, .drains]) ? 80 : 300
        if !faults.isEmpty, traffic.chance(chance) { faults.insert(.traffic) }
        var outages = SplitMix64(seed: seed, stream: 13)
        if !faults.isEmpty, outages.chance(120) { addOutages(&outages) }
        drawRealism()
        var thin = SplitMix64(seed: seed, stream: 19)
        if nodes.count > 1, !faults.isEmpty,
            faults.isDisjoint(with: [.brokenNode, .correctedClock]),
            thin.chance(80)
        {
            addThinLinks(&thin)
        }
        var far = SplitMix64(seed: seed, stream: 21)
        if nodes.count > 1, !faults.isEmpty,
            faults.isDisjoint(with: [.thinLinks, .brokenNode, .correctedClock]), far.chance(30)
        {
            addFarClients()
        }
        var neighbours = SplitMix64(seed: seed, stream: 31)
        if faults.isSuperset(of: [.checks, .kills]), neighbours.chance(400) {
            faults.insert(.twins)
        }
        if !faults.isEmpty, !faults.contains(.thinLinks), neighbours.chance(100) {
            faults.insert(.loadTests)
        }
        drawDeaths()
        var starts = SplitMix64(seed: seed, stream: 33)
        if !faults.isEmpty, starts.chance(50) {
            addStarts(starts.chance(700) ? .coldStarts : .lateStore)
            return
        }
        var disks = SplitMix64(seed: seed, stream: 20)
        if faults.contains(.stores), bilibiliNodes.isEmpty, !faults.contains(.smallEnv),
            faults.isDisjoint(with: Self.hidingStores)
        {
            for kind in [.oldStores, .lostStores] as [FaultKind] where disks.chance(250) {
                faults.insert(kind)
            }
            if faults.contains(.correctedClock) { return }
            if faults.contains(.oldStores) {
                if disks.chance(600) { faults.insert(.closedFirewall) }
            } else if disks.chance(200) {
                faults.insert(.longOutage)
            }
        }
    }

    /// Some worlds are about dead instances alone, and a third of the others with `kills` get some
    /// of the same faults.
    private mutating func drawDeaths() {
        var random = SplitMix64(seed: seed, stream: 32)
        if faults.contains(.twins), random.chance(500) { faults.insert(.twinOutage) }
        guard !faults.isEmpty,
            faults.isDisjoint(with: [.thinLinks, .brokenNode, .correctedClock, .farClients])
        else { return }
        switch random.number(0...99) {
        case 0..<2: return addSmallEnv()
        case 2..<10:
            faults = faults.intersection([.drift, .slowLinks, .releases]).union([.kills, .stores])
            (bilibiliNodes, ceiling, seconds) = ([], TimeSpan.hour, max(seconds, 90))
            changeInterval = 3 * changeInterval
        case 10..<40 where faults.contains(.kills): break
        default: return
        }
        for kind in FaultKind.ofCrashes where random.chance(500) { faults.insert(kind) }
        if !faults.contains(.stores) { faults.remove(.restarts) }
        if faults.contains(.edits), random.chance(200) { faults.insert(.ties) }
    }

    /// Nothing else happens, so that the lost machines alone have overdue instances.
    private mutating func addSmallEnv() {
        faults = faults.intersection([.kills, .stores, .drift]).union([.smallEnv])
        (bilibiliNodes, ceiling, lease) = ([], TimeSpan.hour, 54 * TimeSpan.second)
        (providers, seconds, changeInterval) = (6 + providers / 2, 120, 1_000 * TimeSpan.day)
    }

    private mutating func addStarts(_ kind: FaultKind) {
        faults = faults.intersection([.drift, .duplication]).union([kind, .stores])
        (bilibiliNodes, ceiling, lease) = ([], TimeSpan.hour, 54 * TimeSpan.second)
        (providers, seconds) = (min(providers, 30), 120)
        guard kind == .lateStore else { return }
        // Until the ceiling, a node remembers the records that its store has left out.
        (ceiling, nodes) = (3 * lease, nodes == [1] ? [2] : nodes)
    }

    var instancesPerMachine: Int { faults.contains(.smallEnv) ? 1 + Int(seed % 3) : 1 }

    /// Whether every hang-up and every message arrives within a second.
    var isPrompt: Bool {
        let harmless: [FaultKind] = [.stores, .releases, .edits, .ports, .lastHeartbeats, .ties]
        return faults.subtracting(harmless + (link.loss == 0 ? [.slowLinks] : []))
            .isSubset(of: CrashChecker.healthy)
    }

    /// Beside these, a node may rightly fail to learn its peers' history, or to refill its store.
    private static let hidingStores: Set<FaultKind> = [
        .garbage, .tightLimits, .brokenNode, .bilibiliNodes,
    ]

    /// A backlog needs many busy providers, and a horizon needs time for leases to end. Half of
    /// these worlds have no other fault of links or nodes, so that the backlog alone is judged.
    private mutating func addThinLinks(_ random: inout SplitMix64) {
        if random.chance(500) {
            faults.formIntersection([.checks, .drains, .kills, .traffic, .stores, .drift])
        }
        faults.remove(.bilibiliNodes)
        faults.formUnion([.slowLinks, .thinLinks])
        (bilibiliNodes, ceiling, lease) = ([], TimeSpan.hour, 54 * TimeSpan.second)
        (providers, watchers) = (random.number(40...100), min(watchers, 3))
        link.bytesPerSecondWhileThin = random.number(150...600)
        seconds = max(seconds, random.number(100...180))
        changeInterval = random.number(60...200) * TimeSpan.second
    }

    /// So few providers are behind the cut that only their zone is protected.
    private mutating func addFarClients() {
        faults = faults.intersection([.stores, .drift, .duplication]).union([.farClients])
        (bilibiliNodes, ceiling, lease) = ([], TimeSpan.hour, 54 * TimeSpan.second)
        (providers, watchers, seconds) = (30, min(watchers, 3), 130)
        changeInterval = 10 * TimeSpan.minute
    }

    /// Beside thin links, most providers are in the first zone and write all the time. The other
    /// providers live on heartbeats, which have to pass that backlog.
    func isBusy(provider: Int) -> Bool { faults.contains(.thinLinks) && provider >= 15 }

    /// Each link has at least twice the bandwidth that these small clusters use at rest.
    private mutating func drawRealism() {
        var random = SplitMix64(seed: seed, stream: 14)
        link = SlowLinks.Quality(
            roundTrip: random.number(50...400) * TimeSpan.millisecond,
            loss: random.chance(500) ? random.number(1...30) : 0,
            bytesPerSecond: random.number(30...125) * 1_000)
        guard !faults.isEmpty, nodes != [1] else { return }
        switch random.number(0...99) {
        case 0..<6: addBrokenNode()
        case 6..<10: addCorrectedClock()
        default: break
        }
        if nodes.count > 1, bilibiliNodes.isEmpty, random.chance(250) { faults.insert(.slowLinks) }
    }

    /// The guarantee is about one broken node in a cluster that is otherwise sound.
    private mutating func addBrokenNode() {
        faults = faults.intersection([.kills, .drift]).union([.brokenNode, .checks, .stores])
        (bilibiliNodes, ceiling, seconds) = ([], TimeSpan.hour, 160)
        changeInterval = 5 * changeInterval
    }

    private mutating func addCorrectedClock() {
        faults.formIntersection([.drains, .zoneCuts, .stores])
        faults.formUnion([.correctedClock, .partitions, .traffic])
        (bilibiliNodes, ceiling, seconds, faultsEach) = ([], TimeSpan.hour, max(seconds, 60), 3)
    }

    /// An outage needs ports, and time for leases to end. Most such worlds have traffic rules, and
    /// few other faults, because the guarantee is judged once the network has been calm.
    private mutating func addOutages(_ random: inout SplitMix64) {
        if random.chance(700) {
            faults.formIntersection([.checks, .drains, .actions, .schedules, .drift])
            (bilibiliNodes, ceiling) = ([], TimeSpan.hour)
        }
        faults.formUnion([.outages, .kills, .stores])
        if random.chance(700) { faults.insert(.traffic) }
        (lease, seconds) = (54 * TimeSpan.second, random.number(150...220))
        changeInterval = random.number(30...200) * TimeSpan.second
    }

    /// Half of the worlds with faults have checks, and faults of machines. Most of those leave out
    /// what would keep the guarantees from being judged in full.
    private mutating func drawHealth() {
        var random = SplitMix64(seed: seed, stream: 9)
        if faults.isEmpty { return }
        guard random.chance(500) else {
            for kind in [.stores, .drains, .kills] as [FaultKind] where random.chance(100) {
                faults.insert(kind)
            }
            return
        }
        faults.insert(.checks)
        for kind in FaultKind.ofHealth where random.chance(500) { faults.insert(kind) }
        guard random.chance(700) else { return }
        faults.subtract(FaultKind.blurringLinks.union([.bilibiliNodes, .releases]))
        faults.insert(.stores)
        (bilibiliNodes, ceiling) = ([], TimeSpan.hour)
        if random.chance(500) { faults.subtract(NewestWriteChecker.reordering) }
    }

    /// Draws from a stream of its own, so that the options above stay the same.
    private mutating func drawLater() {
        var random = SplitMix64(seed: seed, stream: 6)
        isOutboxTight = random.chance(400)
        let isProtected = random.chance(150)
        if random.chance(500) { protection = 10 * TimeSpan.second }
        if !faults.isEmpty, isProtected { faults.insert(.startupProtection) }
        let isScheduled = random.chance(200)
        if !faults.isEmpty, isScheduled { faults.insert(.schedules) }
        if random.chance(300), !faults.isEmpty { faults.insert(.releases) }
    }

    package mutating func remove(_ kind: FaultKind) {
        guard faults.remove(kind) != nil else { return }
        if kind == .bilibiliNodes { bilibiliNodes = [] }
        if kind == .kills { faults.subtract(FaultKind.ofCrashes + [.ties]) }
        removed.append(kind)
    }

    /// Adds a kind of fault, and takes out those that would hide what it shows.
    package mutating func add(_ kind: FaultKind) {
        added.append(kind)
        // These two are judged only beside the faults that they have chosen.
        if kind != .slowLinks { faults.subtract([.brokenNode, .correctedClock]) }
        faults.subtract(FaultKind.ofStarts.union([.smallEnv]))
        var random = SplitMix64(seed: seed, stream: 7)
        switch kind {
        case .stalls:
            if random.chance(600) { faults.formIntersection(FaultKind.harmlessToNetwork) }
            seconds = random.number(200...900)
            changeInterval = random.number(30...300) * TimeSpan.second
        case .wildClocks:
            faults.formIntersection([
                .stops, .crashes, .partitions, .duplication, .lateStarts, .clientLoss, .drift,
            ])
            faultsEach = 1
        case .blackouts:
            faults.formIntersection(FaultKind.harmlessToNetwork)
            faultsEach = 1
        case .outages: addOutages(&random)
        case .brokenNode: addBrokenNode()
        case .correctedClock: addCorrectedClock()
        case .slowLinks: faults.remove(.bilibiliNodes)
        case .lostStores: faults = faults.subtracting(Self.hidingStores).union([.stores])
        case .oldStores, .closedFirewall:
            faults = faults.subtracting(Self.hidingStores).union([.stores, .oldStores])
            faults.remove(.longOutage)
        case .longOutage:
            faults = faults.subtracting(Self.hidingStores).union([.stores])
            faults.subtract([.oldStores, .closedFirewall])
        case .thinLinks:
            if nodes.count == 1 { nodes = [1, min(nodes[0], 2)] }
            addThinLinks(&random)
        case .farClients:
            if nodes.count == 1 { nodes = [1, min(nodes[0], 2)] }
            addFarClients()
        case .twins: faults.formUnion([.checks, .kills])
        case .twinOutage: faults.formUnion([.checks, .kills, .twins])
        case .edits, .ports, .lastHeartbeats: faults.insert(.kills)
        case .ties: faults.formUnion([.kills, .edits])
        case .restarts: faults.formUnion([.kills, .stores])
        case .smallEnv: addSmallEnv()
        case .coldStarts, .lateStore: addStarts(kind)
        case .kills: if random.chance(500) { faults.formIntersection(CrashChecker.healthy) }
        default: break
        }
        faults.insert(kind)
        if !faults.contains(.bilibiliNodes) { bilibiliNodes = [] }
    }

    package mutating func limit(providers: Int? = nil, watchers: Int? = nil, seconds: Int? = nil) {
        if let providers { self.providers = min(self.providers, max(1, providers)) }
        if let watchers { self.watchers = min(self.watchers, max(0, watchers)) }
        if let seconds { self.seconds = min(self.seconds, max(5, seconds)) }
        limits = [
            providers.map { " --clients \($0)" }, watchers.map { " --watchers \($0)" },
            seconds.map { " --seconds \($0)" },
        ].enumerated().map { $1 ?? limits[$0] }
    }

    private var limits = ["", "", ""]

    /// The command that runs these options again.
    package var command: String {
        let arguments = self.arguments
        return arguments.isEmpty
            ? "make simulate FROM=\(seed) SEEDS=1"
            : ".build/release/simulate --from \(seed) --seeds 1\(arguments)"
    }

    package var shrinkCommand: String {
        ".build/release/simulate --shrink \(seed)\(arguments)"
    }

    /// The arguments that turn the options of the seed into these.
    private var arguments: String {
        func list(_ name: String, _ kinds: [FaultKind]) -> String {
            kinds.isEmpty ? "" : " --\(name) \(kinds.map(\.rawValue).joined(separator: ","))"
        }
        return list("with", added) + list("without", removed) + limits.joined()
            + (onlyChecker.map { " --checker \($0)" } ?? "")
    }

    package var size: (providers: Int, watchers: Int, seconds: Int) {
        (providers, watchers, seconds)
    }

    package var activeFaults: [FaultKind] { FaultKind.allCases.filter(faults.contains) }

    package var description: String {
        let kinds = activeFaults.map(\.rawValue).joined(separator: ",")
        return "seed \(seed): nodes per zone \(nodes), bilibili nodes \(bilibiliNodes), "
            + "\(providers) providers, \(watchers) watchers, \(apps) apps, "
            + "faults for \(seconds) s, "
            + "lease \(lease / TimeSpan.second) s, ceiling \(ceiling / TimeSpan.second) s, "
            + "polls held \(pollHold / TimeSpan.second) s, loss \(loss) and duplication "
            + "\(duplication) and slowness \(slowness) of 1000 up to "
            + "\(slowestDelay / TimeSpan.millisecond) ms, garbage \(garbage), "
            + "protected for \(startupProtection / TimeSpan.second) s, "
            + "outboxes of \(outboxMax.map(String.init) ?? "any size"); "
            + linkText + (kinds.isEmpty ? "no faults" : kinds)
    }

    private var linkText: String {
        guard faults.contains(.slowLinks) else { return "" }
        return "links of \(link.roundTrip / TimeSpan.millisecond) ms, loss \(link.loss) of 1000, "
            + "\(link.bytesPerSecond / 1_000) kB/s"
            + (faults.contains(.thinLinks) ? ", then \(link.bytesPerSecondWhileThin) B/s; " : "; ")
    }

    /// How long nodes refuse reads after a start, 0: not at all.
    var startupProtection: TimeSpan { faults.contains(.startupProtection) ? protection : .zero }

    /// How many writes an outbox holds; nil if it has room for all instances.
    var outboxMax: Int? { faults.contains(.tightLimits) && isOutboxTight ? 3 : nil }

    /// How long a healthy cluster may take to agree, in `World.freeTime`.
    var convergenceBound: TimeSpan {
        // Two nodes that have lost each other find each other again through a third one. Each of
        // them is compared with the third one, and only then are the two compared with each other.
        let rejoining = faults.contains(.fewSeeds) ? 20 * TimeSpan.second : .zero
        if bilibiliNodes.isEmpty { return 20 * TimeSpan.second + rejoining }
        // During its startup protection a bilibili node answers no reads of other nodes either.
        let protection = startupProtection > .zero ? BilibiliNode.startupProtection : .zero
        return 20 * TimeSpan.second + rejoining + fetchAllInterval + protection
    }

    /// Shorter than in production, so that runs are short.
    let fetchAllInterval = 30 * TimeSpan.second
}
