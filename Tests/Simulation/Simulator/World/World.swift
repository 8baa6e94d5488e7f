import DiscoveryBilibiliNodes
package import DiscoveryCore

/// A cluster with its network, its machines and its clients, in one thread and from one seed.
///
/// Time is a number that jumps from event to event. Everything that could differ between two runs
/// is drawn from the seed, and nothing iterates a dictionary on the way to an event.
package final class World {
    enum Phase { case faults, partitionEnded, settled }

    /// Parts of a comparison: few, because there are few instances.
    static let bucketCount = 64

    let options: Options
    var queue = EventQueue()
    /// The world's time: nanoseconds since it began. No machine's clock shows it.
    private(set) var now: TimeSpan = .zero
    var phase = Phase.faults
    var hosts: [Host] = []
    var network: Network
    var slowLinks: SlowLinks?
    var providers: [Provider] = []
    var providerIndexes: [InstanceKey: Int] = [:]
    var watchers: [Watcher] = []
    var oracle = Oracle()
    var trace: Trace
    /// When the faults ended, and when something was last written, evicted or started.
    private(set) var partitionEndedAt: TimeSpan = .zero
    var lastChange: TimeSpan = .zero
    var nextRequest: UInt64 = 1
    var pending: [UInt64: PendingRequest] = [:]
    /// The poll that a node holds for each watcher.
    var heldPolls: [HeldPoll?] = []
    var nodeRandom: SplitMix64
    var portRandom: SplitMix64
    let checkers: [any Checker]
    private let stepCheckers: [any Checker]
    private(set) var failure: Failure?
    private(set) var eventCount = 0
    var stepCount = 0
    /// The write that a node is taking right now.
    var writing: Writing?
    /// The host that is taking an operator's drain or traffic rule right now.
    var actingHost: Host?
    /// The code of the last response to a request that has no sender.
    var operatorCode = 0
    var hasTwinDied = false

    package struct Failure: Error, Sendable {
        package let check: String
        package let what: String
        /// The world's time.
        package let time: TimeSpan
    }

    package convenience init(_ options: Options, linesMax: Int = 0) {
        self.init(options, linesMax: linesMax, watchedBy: [])
    }

    /// `others`: checkers besides those of every world.
    init(_ options: Options, linesMax: Int = 0, watchedBy others: [any Checker]) {
        self.options = options
        trace = Trace(linesMax: linesMax)
        network = Network(options, hostCount: options.nodes.reduce(0, +))
        if options.faults.contains(.slowLinks) { slowLinks = SlowLinks(options.link, options) }
        nodeRandom = SplitMix64(seed: options.seed, stream: 2)
        portRandom = SplitMix64(seed: options.seed, stream: 8)
        checkers = World.checkers(for: options) + others
        stepCheckers = checkers.filter(\.seesSteps)
        makeHosts()
        makeClients()
        let end = options.seconds * TimeSpan.second
        for (time, fault) in FaultPlan(options, hosts: hosts).faults {
            queue.push(.fault(fault), at: time)
        }
        queue.push(.partitionEnded, at: end + .nanosecond)
    }

    /// Runs to the end, or to the first violation.
    package func run() -> Failure? {
        while failure == nil, let next = queue.pop() {
            now = next.time
            eventCount += 1
            if case .ended = next.event {
                see(.ended)
                break
            }
            if eventCount > 500_000 || now > 2 * TimeSpan.hour {
                fail("world", "it never comes to rest")
            }
            handle(next.event)
        }
        return failure
    }

    package var digest: UInt64 { trace.digest }
    package var lines: [String] { Array(trace.lastLines) }

    func handle(_ event: Event) {
        switch event {
        case .ticked(let host): ticked(hosts[host])
        case .arrived(let host, let message): arrived(hosts[host], message)
        case .replied(let host, let incarnation, let call, let reply):
            replied(hosts[host], incarnation, call, reply)
        case .segmentSent(let transfer): advance(transfer)
        case .timedOut(let host, let incarnation, let call):
            if let open = hosts[host].calls[call], let last = open.lastProgress,
                case let end = min(last + open.timeout, open.limit), end > now
            {
                return queue.push(event, at: end)
            }
            let reply = PeerAnswer(node: nil, outcome: .noAnswer("no answer in time"))
            replied(hosts[host], incarnation, call, reply)
        case .translated(let host, let incarnation, let call, let reply):
            translated(hosts[host], incarnation, call, reply)
        case .listened(let host, let incarnation): listened(hosts[host], incarnation)
        case .saved(let host, let incarnation): saved(hosts[host], incarnation)
        case .input(let host, let incarnation, let input): feed(input, to: hosts[host], incarnation)
        case .bilibiliTicked(let host, let incarnation): bilibiliTicked(hosts[host], incarnation)
        case .provider(let index, let serial): providerWoke(index, serial)
        case .providerAnswered(let index, let serial, let answer):
            providerAnswered(index, serial, answer)
        case .watcher(let index, let serial): watcherWoke(index, serial)
        case .watcherAnswered(let index, let serial, let answer):
            watcherAnswered(index, serial, answer)
        case .fileChanged(let host, let app): readSchedule(of: app, on: hosts[host])
        case .fault(let fault): apply(fault)
        case .partitionEnded: endPartition()
        case .mustHaveConverged: demandConvergence()
        case .ended: break
        }
    }

    // MARK: Phases

    private func endPartition() {
        see(.willHeal)
        phase = .partitionEnded
        partitionEndedAt = now
        trace.add(now, "", "recovery", "all faults end")
        network.endPartition()
        slowLinks?.thinSince = nil
        for index in providers.indices { providers[index].offSince = nil }
        for host in hosts {
            (host.isHalfOpen, host.defect) = (false, nil)
            host.extraDelay = .zero
            if host.isPaused { apply(.pause(host.index, isPaused: false)) }
            if !host.isRunning { start(host) }
        }
        see(.partitionEnded)
        queue.push(.mustHaveConverged, at: now + options.convergenceBound)
    }

    /// Checks that all nodes agree. The time allowed for it counts from the last change, because
    /// providers go on after the faults, and nodes still find out that instances are dead.
    private func demandConvergence() {
        // Everything that is due at this moment is done first.
        for host in hosts {
            var batch = Batch()
            batch.inputs.append(.ticked)
            step(host, batch)
        }
        let left = options.convergenceBound - freeTime(since: max(partitionEndedAt, lastChange))
        if left > .zero { return queue.push(.mustHaveConverged, at: now + left) }
        phase = .settled
        see(.mustHaveConverged)
        // A poll that was lost is given up, and the next one may be held for the full time again.
        var end = now + 2 * options.pollHold + 5 * TimeSpan.second
        // Consumers of a node with startup protection have not seen everything yet.
        if hosts.contains(where: { $0.own?.node.isProtectedAtStart == true }) {
            end += options.startupProtection
        }
        // A consumer with a list from before a node's start waits while the node refills.
        let opened = hosts.map(\.opened).max() ?? .zero
        end += max(.zero, opened + RefillChecker.refillTime - now)
        // A node that protects its instances must still learn that they renew again.
        if hosts.contains(where: { $0.own?.node.isSelfPreserving == true }) {
            end = max(end, now + options.lease / 3 + 15 * TimeSpan.second)
        }
        queue.push(.ended, at: end)
    }

    // MARK: Checkers

    func see(_ observation: Observation) { see(observation, checkers) }

    func seeStep(_ observation: Observation) { see(observation, stepCheckers) }

    private func see(_ observation: Observation, _ checkers: [any Checker]) {
        for checker in checkers where failure == nil {
            if let what = checker.see(observation, self) { fail(checker.name, what) }
        }
    }

    func fail(_ check: String, _ what: String) {
        guard failure == nil else { return }
        failure = Failure(check: check, what: what, time: now)
        trace.add(now, "", "FAILED", "\(check): \(what)")
    }

    // MARK: Making

    private func makeHosts() {
        var random = SplitMix64(seed: options.seed, stream: 4)
        for (zone, count) in options.nodes.enumerated() {
            for _ in 0..<count {
                let index = hosts.count
                var clock = HostClock(
                    monotonicStart: Instant(0) + random.number(1...100_000) * TimeSpan.second)
                let offset = random.time(-TimeSpan.hour...TimeSpan.hour)
                let drift = Int64(random.number(-500...500))
                if options.faults.contains(.skew) { clock.wallOffset = offset }
                if options.faults.contains(.drift) { clock.drift = drift }
                hosts.append(
                    Host(
                        index: index, zone: zone, isBilibili: options.bilibiliNodes.contains(index),
                        clock: clock))
            }
        }
        for host in hosts {
            let isLate = options.faults.contains(.lateStarts) && random.chance(500)
            let latest = isLate ? options.seconds * TimeSpan.second : TimeSpan.second
            var start = random.time(.zero...latest)
            if options.faults.contains(.oldStores) {
                host.disk = Backstory.disk(of: host, among: hosts.count, options)
                if Backstory.holdsGhost(host, among: hosts.count), !isLate { start = 8 * start }
            }
            if options.faults.contains(.longOutage) {
                if !isLate { start = 15 * start }
                host.disk = Backstory.diskAfterOutage(of: host, among: hosts.count, options)
            }
            if options.faults.contains(.lateStore) {
                host.disk = LateStore.disk(of: host, options)
                continue
            }
            queue.push(.fault(.start(host.index)), at: start)
        }
    }
}
