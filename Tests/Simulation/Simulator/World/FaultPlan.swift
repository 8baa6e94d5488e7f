import DiscoveryCore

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
            let count = FaultKind.once.contains(kind) ? 1 : options.faultsEach
            for _ in 0..<count { draw(kind, &random) }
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
        case .closedFirewall: closeFirewall(until: from, &random)
        case .longOutage: split(.zero, from, &random)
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
        case .actions: drawActions(&random)
        case .mirrors:
            for action in Migrant.Action.allCases {
                let host = Int(random.next() % UInt64(hosts.count))
                add(random.time(from...until), .migrant(action, host: host))
            }
        case .movers: faults += Mover.draw(hosts: hosts.count, until: end, &random)
        case .keptWrites: faults += KeptWrite.draw(hosts: hosts.count, until: end, &random)
        case .successors:
            add(from, .successor(.overrideAndDie, host: host))
            add(from, .successor(.takeOut, host: host))
            for host in hosts.indices {
                add(random.time(from...until), .successor(.register, host: host))
                add(random.time(from...until), .successor(.reportDown, host: host))
            }
            add(from / 2, .successor(.registerContested, host: host))
            add(from, .successor(.takeContestedOut, host: host))
            add(from + .nanosecond, .successor(.reportTheSame, host: other))
        case .traffic:
            for (time, fault) in drawTrafficRules(options, &random) { add(time, fault) }
        case .outages: for (time, fault) in drawOutage(options, hosts, &random) { add(time, fault) }
        case .loadTests: add(from / 4 + TimeSpan.second, .neighbour(.abandon, host: host))
        case .twins:
            faults += Neighbour.drawTwins(options, hostCount: hosts.count, &random)
        case .kills: add(from, .restartProxy)
        case .edits, .ports, .lastHeartbeats, .ties:
            for _ in 0..<(kind == .lastHeartbeats ? 3 : 6) {
                let (lot, host) = (random.number(0...999), random.number(0...hosts.count - 1))
                let mishap = Mishap.draw(kind, &random)
                add(random.time(TimeSpan.second...end), .mishap(mishap, lot: lot, host: host))
            }
        case .restarts: restart(random.chance(500) ? [host] : Array(hosts.indices), from, &random)
        case .coldStarts: startCold(sparing: host > 0 && random.chance(300) ? host : nil, &random)
        case .lateStore: faults += LateStore.draw(options, hostCount: hosts.count, &random)
        case .smallEnv:
            for machine in [host, other + 1].prefix(random.number(1...2)) {
                // By then every provider has sent a heartbeat.
                let time = random.time(35 * TimeSpan.second...50 * TimeSpan.second)
                add(time, .power(PowerLoss(seed: 0, machine: machine), isOff: true))
            }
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
        case .bilibiliNodes, .loss, .duplication, .delays, .skew, .drift, .lateStarts, .clientLoss,
            .garbage, .fewSeeds, .tightLimits, .startupProtection, .balancer, .stores, .releases,
            .checks, .slowLinks, .oldStores, .twinOutage:
            break
        }
    }

    /// A provider that loses its network at the restart is known only from the stores.
    private mutating func restart(_ nodes: [Int], _ time: TimeSpan, _ random: inout SplitMix64) {
        for node in nodes {
            add(time, .crash(node))
            add(time + random.time(.nanosecond...2 * TimeSpan.second), .start(node))
        }
        let share = random.chance(300) ? 400 : 0
        for provider in 0..<Self.providersMax where random.chance(share) {
            for host in hosts.indices { cut(provider: provider, host, time, .max) }
        }
    }

    /// In half of the worlds, all stores have the same fate.
    private mutating func startCold(sparing spared: Int?, _ random: inout SplitMix64) {
        let time = random.time(30 * TimeSpan.second...60 * TimeSpan.second)
        let fates = Disk.Fate.allCases
        let common = random.chance(500) ? random.number(0...fates.count - 1) : nil
        for node in hosts.indices where node != spared {
            add(time, .crash(node))
            add(time, .alterStore(node, fates[common ?? random.number(0...fates.count - 1)]))
            add(time + random.time(.nanosecond...8 * TimeSpan.second), .start(node))
        }
    }

    /// The firewall is closed to all peers or only to the first, and may let their calls in.
    private mutating func closeFirewall(until: TimeSpan, _ random: inout SplitMix64) {
        let last = hosts.count - 1
        let isOneWay = random.chance(300)
        for peer in 0..<(random.chance(700) ? last : min(1, last)) {
            for (time, isOn) in [(TimeSpan.zero, true), (until, false)] {
                add(time, .firewall(from: last, to: peer, isOn: isOn))
                if !isOneWay { add(time, .firewall(from: peer, to: last, isOn: isOn)) }
            }
        }
    }

    /// A machine registers in its own zone, and sends all else to any node.
    private mutating func drawActions(_ random: inout SplitMix64) {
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

    /// `.max`: the fault lasts until all faults end.
    private mutating func add(_ time: TimeSpan, _ fault: Fault) {
        if time < .max { faults.append((time, fault)) }
    }
}
