import DiscoveryCore

/// The kinds of faults a seed may have; their names are arguments of `simulate --with` and
/// `--without`.
package enum FaultKind: String, CaseIterable, Sendable {
    /// Some nodes are Go nodes. That is no fault, but tests the others as much as one.
    case goNodes = "go"
    case loss
    case duplication
    case delays
    case partitions
    case oneWay = "one-way"
    case zoneCuts = "zone-cuts"
    case flapping
    case crashes
    case stops
    case pauses
    case halfOpen = "half-open"
    case slowNodes = "slow"
    case skew
    case drift
    case wallSteps = "wall-steps"
    /// Some nodes start long after the others.
    case lateStarts = "late-starts"
    /// Requests of clients get lost too, and answers to them.
    case clientLoss = "client-loss"
    /// Something between the nodes answers instead of the node, with an error or with nonsense.
    case garbage
    /// At the start the other nodes know only the first one. Through it they find each other.
    case fewSeeds = "few-seeds"
    /// Batches, pages and steps hold only one or two things, so that even a small world needs many
    /// of them.
    case tightLimits = "tight-limits"
    /// Nodes that have just started refuse reads, until another one has told them everything.
    case startupProtection = "startup-protection"
    /// An operator gives the nodes new scheduler files, one node after the other. No fault either.
    case schedules
    /// Each process is of the earlier release, the present one, or a later one. No fault either.
    case releases
    /// Nodes are paused for one to ten minutes, mostly longer than a lease.
    case stalls
    /// Wall clocks are days to years off for a while.
    case wildClocks = "wild-clocks"
    /// All nodes are restarted at once.
    case blackouts
    /// Each poll of a consumer goes to another node, as behind a balancer. No fault either.
    case balancer
    /// Nodes keep their records on disk. This is no fault either.
    case stores
    /// Operators keep instances out of traffic. No fault either.
    case drains
    /// Nodes detect crashes. Providers have ports, firewalls, and a proxy in front that restarts.
    case kills
    /// Providers declare checks and lifetimes, and their services fail and recover.
    case checks
    /// The network falls into two parts, each with some nodes and some providers' machines.
    case splits
    /// Some machines of providers are cut off from one node, or from all.
    case machineCuts = "machine-cuts"
    /// A firewall drops the calls of one node to another, but not those in the other direction.
    case firewalls
    /// Machines share the ID of a service, deregister it, and give it orders. No fault either.
    case orders
    /// Operators give traffic rules of every kind. No fault either.
    case traffic
    /// A rack or a zone loses its power, or most machines of an app are switched off.
    case outages
    /// The links between zones are long, thin and lossy, also after the other faults have ended.
    case slowLinks = "slow-links"
    /// One node has a `Defect`.
    case brokenNode = "broken-node"
    /// A clock is ahead by up to 20 hours. All links work until it has been corrected.
    case correctedClock = "corrected-clock"
    /// The slow links carry only some hundred bytes a second for a while, and are overloaded.
    case thinLinks = "thin-links"
    /// The stores have a `Past`: full tables of tombstones, and one store that must stay out.
    case oldStores = "old-stores"
    /// The store of a running node is deleted.
    case lostStores = "lost-stores"
    /// Instances set overrides for themselves; see `Successor`.
    case successors
    /// A `Migrant` and its mirror write at any node.
    case mirrors
    /// The second zone has three providers, of which one is listed in the first zone. The two zones
    /// are cut apart for longer than a lease.
    case farClients = "far-clients"

    /// Kinds that no seed has unless they are asked for. Some of them are beyond the guarantees.
    static let asked: Set<FaultKind> = [.stalls, .wildClocks, .blackouts, .balancer]

    /// The kinds that put the guarantees to the test; see `Options.drawHealth`.
    static let ofHealth: [FaultKind] = [
        .stores, .drains, .kills, .checks, .splits, .machineCuts, .firewalls,
    ]

    /// Kinds that are drawn together, each with the same chance. The others have a stream of their
    /// own, so that they do not change what else a seed draws.
    static let drawnTogether = allCases.filter {
        ![.startupProtection, .schedules, .releases, .orders, .traffic, .outages].contains($0)
            && ![.slowLinks, .brokenNode, .correctedClock, .thinLinks].contains($0)
            && ![.oldStores, .lostStores, .successors, .mirrors, .farClients].contains($0)
            && !asked.contains($0)
            && !ofHealth.contains($0)
    }

    /// Faults under which a link neither works nor fails, or nodes take long to catch up.
    static let blurringLinks: Set<FaultKind> = [
        .loss, .delays, .slowNodes, .garbage, .clientLoss, .fewSeeds, .tightLimits, .duplication,
        .brokenNode,
    ]

    /// Faults that leave the network healthy.
    static let harmlessToNetwork: Set<FaultKind> = [
        .stalls, .stops, .crashes, .skew, .drift, .wallSteps, .lateStarts, .blackouts, .balancer,
        .stores, .drains, .releases,
    ]
}

/// One change of the world.
enum Fault {
    /// Messages from one host to another are lost, or arrive again.
    case cut(from: Int, to: Int, isCut: Bool)
    /// Messages from one zone to another are lost, or arrive again.
    case cutZone(from: Int, to: Int, isCut: Bool)
    /// Calls of one host to another are lost, or arrive again. Their responses are not.
    case firewall(from: Int, to: Int, isOn: Bool)
    /// Nothing passes between a provider's machine and a host, or all does again.
    case cutMachine(provider: Int, host: Int, isCut: Bool)
    /// The slow links become thin, until the faults end.
    case thinLinks
    case power(PowerLoss, isOff: Bool)
    case crash(Int)
    case stop(Int)
    case start(Int)
    case loseStore(Int)
    case pause(Int, isPaused: Bool)
    /// The host accepts connections and requests, and never answers.
    case halfOpen(Int, isHalfOpen: Bool)
    case damage(Int, Defect)
    case slow(Int, delay: TimeSpan)
    case stepWall(Int, by: TimeSpan)
    /// The host gets this revision of the operator's file for an application.
    case schedule(Int, app: Int, revision: Int)
    /// An operator drains the instance of a provider, or puts it back (nil), by asking this host.
    case drain(Int, provider: Int, length: TimeSpan?)
    /// An operator gives this host a traffic order.
    case steer(Int, TrafficRequest)
    /// The machine of a `Tenant`, or its operator, asks this host.
    case tenant(Int, Tenant.Action, host: Int)
    case successor(Successor.Action, host: Int)
    case migrant(Migrant.Action, host: Int)
    /// All providers lose their connections.
    case restartProxy
    /// A provider does something now; for scripts.
    case act(provider: Int, Action)

    enum Action { case register, change, cancel, set, die, move(to: Int) }
}

/// Draws the faults of a seed. Each kind has its own stream of random numbers.
struct FaultPlan {
    private let options: Options
    private let hosts: [Host]
    private var revision = 0
    private(set) var faults: [(at: TimeSpan, fault: Fault)] = []

    init(_ options: Options, hosts: [Host]) {
        self.options = options
        self.hosts = hosts
        faults = options.script
        for (index, kind) in FaultKind.allCases.enumerated() where options.faults.contains(kind) {
            var random = SplitMix64(seed: options.seed, stream: 100 + UInt64(index))
            let isSingle = [
                .outages, .brokenNode, .correctedClock, .thinLinks, .successors, .farClients,
            ]
            .contains(kind)
            for _ in 0..<(isSingle ? 1 : options.faultsEach) { draw(kind, &random) }
        }
    }

    private mutating func draw(_ kind: FaultKind, _ random: inout SplitMix64) {
        let end = options.seconds * TimeSpan.second
        let waitsForClock = options.faults.contains(.correctedClock) && kind != .drains
        let from = random.time((waitsForClock ? end / 2 : TimeSpan.second)...end)
        let length = random.time(TimeSpan.second / 2...max(TimeSpan.second, end / 2))
        let until = min(from + length, end)
        let host = random.number(0...hosts.count - 1)
        let other = random.number(0...hosts.count - 1)
        let isBoth = kind != .oneWay
        switch kind {
        case .partitions, .oneWay: cut(host, other, from, until, isBoth: isBoth)
        case .zoneCuts:
            let zones = (hosts[host].zone, hosts[other].zone)
            guard zones.0 != zones.1 else { return }
            for (time, isCut) in [(from, true), (until, false)] {
                add(time, .cutZone(from: zones.0, to: zones.1, isCut: isCut))
                if random.chance(700) {
                    add(time, .cutZone(from: zones.1, to: zones.0, isCut: isCut))
                }
            }
        case .flapping:
            var time = from
            while time < until {
                let next = time + random.time(TimeSpan.second / 10...5 * TimeSpan.second)
                cut(host, other, time, min(next, until), isBoth: true)
                time = next + random.time(TimeSpan.second / 10...5 * TimeSpan.second)
            }
        case .crashes:
            add(from, .crash(host))
            add(until, .start(host))
        case .stops:
            add(from, .stop(host))
            add(until, .start(host))
        case .pauses:
            add(from, .pause(host, isPaused: true))
            add(until, .pause(host, isPaused: false))
        case .stalls:
            let from = random.time(TimeSpan.second...end / 2)
            let length = random.time(TimeSpan.minute...10 * TimeSpan.minute)
            add(from, .pause(host, isPaused: true))
            add(min(end, from + length), .pause(host, isPaused: false))
        case .wildClocks:
            let step = random.time(2 * TimeSpan.day...1_000 * TimeSpan.day)
            let sign: Int64 = random.chance(700) ? 1 : -1
            add(from, .stepWall(host, by: sign * step))
            add(until, .stepWall(host, by: -sign * step))
        case .correctedClock:
            let step = random.time(10 * TimeSpan.minute...20 * TimeSpan.hour)
            add(end / 15, .stepWall(host, by: step))
            add(end * 2 / 5, .stepWall(host, by: -step))
        case .thinLinks:
            add(end / 4, .thinLinks)
            if options.faults.contains(.traffic) { add(end * 3 / 4, Self.rollback) }
        case .farClients:
            add(end / 4, .cutZone(from: 0, to: 1, isCut: true))
            add(end / 4, .cutZone(from: 1, to: 0, isCut: true))
        case .lostStores: add(from, .loseStore(host))
        case .brokenNode:
            for (time, fault) in Self.drawDefect(of: host, until: end, &random) { add(time, fault) }
        case .blackouts:
            for host in hosts.indices {
                add(from, .crash(host))
                add(from + random.time(.zero...2 * TimeSpan.second), .start(host))
            }
        case .halfOpen:
            add(from, .halfOpen(host, isHalfOpen: true))
            add(until, .halfOpen(host, isHalfOpen: false))
        case .slowNodes:
            add(from, .slow(host, delay: random.time(.zero...3 * TimeSpan.second)))
            add(until, .slow(host, delay: .zero))
        case .wallSteps:
            let step = random.time(-10 * TimeSpan.minute...10 * TimeSpan.minute)
            add(from, .stepWall(host, by: step))
        case .schedules:
            revision += 1
            let app = random.number(0...options.apps - 1)
            for host in hosts.indices {
                let time = min(end, from + random.time(.zero...10 * TimeSpan.second))
                add(time, .schedule(host, app: app, revision: revision))
            }
        case .drains:
            let provider = random.number(0...options.providers - 1)
            let isEnded = random.chance(500)
            let isShort = random.chance(300)
            add(from, .drain(host, provider: provider, length: isShort ? length : TimeSpan.hour))
            // A partition may hide a longer drain from the node that takes the last action.
            let last = isShort ? from + (until - from) / 2 : until
            if isShort {
                let time =
                    isEnded ? from + (last - from) / 2 : max(.nanosecond, from - TimeSpan.second)
                add(time, .drain(isEnded ? host : other, provider: provider, length: TimeSpan.hour))
            }
            if isEnded { add(last, .drain(other, provider: provider, length: nil)) }
        case .orders: drawOrders(&random)
        case .mirrors:
            for action in Migrant.Action.allCases {
                let host = Int(random.next() % UInt64(hosts.count))
                add(random.time(from...until), .migrant(action, host: host))
            }
        case .successors:
            add(from, .successor(.overrideAndDie, host: host))
            add(from, .successor(.takeOut, host: host))
            for host in hosts.indices {
                add(random.time(from...until), .successor(.register, host: host))
                add(random.time(from...until), .successor(.reportDown, host: host))
            }
        case .traffic:
            for (time, fault) in drawTrafficRules(options, &random) { add(time, fault) }
        case .outages: for (time, fault) in drawOutage(options, hosts, &random) { add(time, fault) }
        case .kills: add(from, .restartProxy)
        case .firewalls:
            add(from, .firewall(from: host, to: other, isOn: true))
            add(until, .firewall(from: host, to: other, isOn: false))
        case .splits: split(from, random.chance(500) ? .max : until, &random)
        case .machineCuts:
            let share = random.number(100...1_000)
            let nodes = random.chance(500) ? Array(hosts.indices) : [host]
            let until = random.chance(300) ? .max : until
            for provider in 0..<Self.providersMax where random.chance(share) {
                for node in nodes { cut(provider: provider, node, from, until) }
            }
        case .goNodes, .loss, .duplication, .delays, .skew, .drift, .lateStarts, .clientLoss,
            .garbage, .fewSeeds, .tightLimits, .startupProtection, .balancer, .stores, .releases,
            .checks, .slowLinks, .oldStores:
            break
        }
    }

    /// A machine registers in its own zone, and sends all else to any node.
    private mutating func drawOrders(_ random: inout SplitMix64) {
        for _ in 0..<20 {
            let tenant = random.number(0...Tenant.count - 1)
            let action = Tenant.Action.drawn[random.number(0...Tenant.Action.drawn.count - 1)]
            let zone = Tenant(tenant, options).zone
            let near = hosts.filter { action != .register || $0.zone == zone }
            let time = random.time(.nanosecond...options.seconds * TimeSpan.second - .nanosecond)
            add(time, .tenant(tenant, action, host: near[random.number(0...near.count - 1)].index))
        }
    }

    /// Lots are drawn for so many providers, so that a world with fewer has the same faults.
    private static let providersMax = 30

    /// Some machines reach both parts.
    private mutating func split(_ from: TimeSpan, _ until: TimeSpan, _ random: inout SplitMix64) {
        let sides = hosts.map { _ in random.chance(500) }
        for one in hosts.indices {
            for other in 0..<one where sides[one] != sides[other] {
                cut(one, other, from, until, isBoth: true)
            }
        }
        for provider in 0..<Self.providersMax where random.chance(800) {
            let side = random.chance(500)
            for host in hosts.indices where sides[host] != side {
                cut(provider: provider, host, from, until)
            }
        }
    }

    private mutating func cut(provider: Int, _ host: Int, _ from: TimeSpan, _ until: TimeSpan) {
        guard provider < options.providers else { return }
        add(from, .cutMachine(provider: provider, host: host, isCut: true))
        add(until, .cutMachine(provider: provider, host: host, isCut: false))
    }

    /// Cuts one host off from another, or from all others if both are the same.
    private mutating func cut(
        _ host: Int, _ other: Int, _ from: TimeSpan, _ until: TimeSpan, isBoth: Bool
    ) {
        let others = host == other ? Array(hosts.indices) : [other]
        for other in others where other != host {
            for (time, isCut) in [(from, true), (until, false)] {
                add(time, .cut(from: host, to: other, isCut: isCut))
                if isBoth { add(time, .cut(from: other, to: host, isCut: isCut)) }
            }
        }
    }

    /// `.max`: the healing does it.
    private mutating func add(_ time: TimeSpan, _ fault: Fault) {
        if time < .max { faults.append((time, fault)) }
    }
}
