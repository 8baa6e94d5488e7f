import TestSupport
import Testing

@testable import DiscoveryCore

// Each part of a node, without the others.

private let second = TimeSpan.second

private func step(at seconds: Int64) -> Step {
    Step(at: Moment(wall: .epoch + TimeSpan.day + seconds * second, monotonic: instant(seconds)))
}

private func instant(_ seconds: Int64) -> Instant { Instant(after: seconds * second) }

private func state(_ metadata: (String, String)...) -> Record.State {
    Record.State(
        content: content(addrs: ["http://h:80"], metadata: metadata), status: .up, registered: 1,
        upSince: 1)
}

/// A registry with these hosts in one app, from slot 0 on.
private func registry(_ hosts: String..., upSince: [TimeSpan] = []) -> Registry {
    var registry = Registry(hashSeed: 1, buckets: 4)
    let packed = appKey("a.b").packed
    let app = registry.ensureApp(packed.span)
    for (index, host) in hosts.enumerated() {
        let since = index < upSince.count ? upSince[index] : 1
        let instance = Instance(
            key: key(host), content: state().content, status: .up, registered: .epoch + since,
            upSince: .epoch + since,
            version: RecordVersion(at: .epoch + since))
        _ = registry.insert(instance, app: app, renewed: .epoch + since)
    }
    return registry
}

private func leases(slots: UInt32) -> Leases {
    var leases = Leases(settings: NodeSettings(), now: instant(0))
    for slot in 0..<slots {
        leases.grant(Slot(slot), of: key("h\(slot)"), at: instant(0), by: .provider)
    }
    return leases
}

@Suite struct LeasePartTests {
    @Test func `only the provider moves the time of its call, and an earlier time is no news`() {
        var heartbeats = Heartbeats(lease: 90 * second, now: instant(0))
        heartbeats.track(0, from: instant(5), by: .provider)
        let taken = [instant(4), instant(7)].map { heartbeats.record(0, at: $0, by: .peer) }
        #expect(taken == [false, true] && heartbeats[0].called == instant(5))
        #expect(!heartbeats[0].isDirect && heartbeats.age(of: 0, at: instant(9)) == 2 * second)
        #expect(heartbeats.age(of: 1, at: instant(9)) == 0)
    }

    @Test(arguments: [(UInt32(1), true), (5, false)])
    func `a lapsed instance is evicted unless many are overdue`(overdue: UInt32, isEvicted: Bool) {
        var (leases, notes) = (leases(slots: 10), [Effect]())
        for slot in overdue..<10 { leases.renew(Slot(slot), at: instant(80), by: .peer) }
        leases.check(at: instant(91), notes: &notes) { UInt64($0.index) }
        let evicted = leases.nextEviction(at: instant(91))
        #expect((evicted == 0) == isEvicted && leases.isSelfPreserving != isEvicted)
    }

    @Test func `a newcomer at the address of an overdue instance lifts its protection`() {
        let registry = registry("old", "new", upSince: [TimeSpan.day, TimeSpan.day + 65 * second])
        var (leases, now) = (leases(slots: 2), step(at: 70))
        leases.setClaim(.addressOrPlace, of: 1)
        leases.renew(1, at: now.now, by: .peer)
        leases.check(at: now.now, notes: &now.effects) { UInt64($0.index) }
        var successors = SuccessorDetector(settings: NodeSettings(), hashSeed: 1)
        successors.noteOverdue(registry[0], at: 0, lastHeard: instant(0), now: now.now)
        successors.noteRenewal(of: 1, registry, &leases, hasUnreachablePeer: false, in: &now)
        #expect(leases[0].uncounted == .replaced && leases[1].uncounted == nil)
    }

    @Test func `input is as old as the pause for a second, except responses to later calls`() {
        var pauses = PauseDetector(lease: 90 * second, now: instant(0))
        let length = pauses.notePause(lastCall: 7, at: instant(40))
        let reply = PeerReply(outcome: .failed(""))
        #expect(length == 40 * second)
        #expect(pauses.age(of: .peerReplied(7, reply), at: instant(40)) == length)
        #expect(pauses.age(of: .peerReplied(8, reply), at: instant(40)) == 0)
        #expect(pauses.age(of: .ticked, at: instant(41)) == 0)
    }

    @Test func `an evicted instance returns only if its client has sent a heartbeat since`() {
        var removals = Removals(settings: NodeSettings(), hashSeed: 1)
        removals.addEviction(key("a"), version: 5, last: nil, at: instant(100))
        let admissions = [10, 95].map {
            removals.admit(key("a"), version: 5, heartbeatAge: $0 * second, in: step(at: 105))
        }
        #expect(admissions == [.admitted, .evicted])
    }
}

@Suite struct HealthPartTests {
    @Test func `a lower lane leaves sockets to a higher one, and waits for its budget`() {
        var monitor = ProbeScheduler<Int>(ProbeLimits(sockets: [3, 2, 2], budgets: [9, 1, 9]))
        func begin(at now: Instant) -> [Int] {
            var begun: [Int] = []
            while let (item, lane) = monitor.pop(at: now) {
                monitor.charge(1, to: lane)
                _ = monitor.begin(item, at: Instant(0))
                begun.append(item)
            }
            return begun
        }
        for item in 1...3 { monitor.append(item, to: .normal) }
        #expect(begin(at: instant(0)) == [1])
        #expect(monitor.nextDue() == instant(0) + ProbeLimits.window)
        #expect(begin(at: instant(1)) == [2] && begin(at: instant(2)) == [])
        monitor.append(4, to: .high)
        #expect(begin(at: instant(2)) == [4] && monitor.nextDue() == nil)
    }

    @Test func `a backlog in one slow lane does not stop the other`() {
        var monitor = ProbeScheduler<Int>(.checks(socketsMax: 8))
        for item in 1...9 { monitor.append(item, to: .normal) }
        for item in 11...19 { monitor.append(item, to: .low) }
        #expect((0..<4).compactMap { _ in monitor.pop(at: instant(0))?.item } == [1, 11, 2, 12])
    }

    @Test func `a crash takes a port that was open, and two refusals in a row`() {
        let (registry, leases) = (registry("a"), leases(slots: 1))
        var detector = CrashDetector(now: instant(0))
        detector.allow { _ in .always }
        func probe(_ result: Probe.Result, at seconds: Int64) -> Reason? {
            var now = step(at: seconds)
            detector.advance(registry, leases, work: 1_024, in: &now)
            guard case .probe(let probe)? = now.effects.first else { return .some(.none) }
            let found = detector.probed(probe.id, [result], leases, in: &now)
            guard case .finding(.portRefuses(let port), _) = found else { return nil }
            return .portRefuses(port)
        }
        detector.watch(
            registry[0], at: 0, on: Channel(id: 1, source: (0, 1)), leases, now: instant(0))
        #expect(probe(.open, at: 1) == nil)
        detector.channelClosed(1, byClient: true, leases.heartbeats, at: instant(2))
        #expect(probe(.refused(port: 80), at: 3) == nil)
        #expect(probe(.refused(port: 80), at: 4) == .portRefuses(80))
    }

    @Test func `a failing check is shown, stored and replicated by the monitor's caller`() {
        var monitor = HealthMonitor(
            id: NodeID(1), settings: NodeSettings(), hashSeed: 1, now: instant(0))
        monitor.announce("d1:1")
        monitor.allowChecks { _, _ in nil }
        let cluster = Cluster(id: NodeID(1), settings: NodeSettings(), now: instant(0))
        monitor.noteNodes(cluster.checkers(own: .steady), at: instant(0))
        let (state, heartbeats) = (
            state(("discovery.check", "/ failures=1")),
            Heartbeats(lease: 90 * second, now: instant(0))
        )
        var now = step(at: 1)
        monitor.update(
            0, key("a"), Declarations(state.content), state, isNewProcess: false, in: &now)
        monitor.advance(heartbeats, in: &now)
        for case .check(let run) in now.effects {
            monitor.checked(run.id, .status(503), heartbeats, in: &now)
        }
        var actions: [String] = []
        while let action = monitor.nextAction() {
            if case .show(0, _) = action, let health = monitor.entries.entry(of: 0)?.shownHealth {
                actions.append(String(decoding: health.markText, as: UTF8.self))
            } else {
                actions.append(String("\(action)".prefix { $0 != "(" }))
            }
        }
        #expect(
            actions == ["persist", "critical: http://h/ answers 503, seen by d1:1", "replicate"])
    }

    @Test func `bilibili nodes are not shown the last instance of an app as out`() {
        var draft = registry("a")[0].draft
        draft.conditions.crash = Health(.critical, reason: .none, observer: [], since: 1)
        func isOut(_ registry: Registry, hasPeer: Bool = true) -> Bool {
            BilibiliPeers.projectsOut(draft, at: 0, registry, hasPeer: hasPeer)
        }
        #expect(!isOut(registry("a")) && isOut(registry("a", "b")))
        #expect(!isOut(registry("a", "b"), hasPeer: false))
    }
}

@Suite struct OutputPartTests {
    private func records(_ registry: Registry) -> RecordSource {
        let leases = leases(slots: 2)
        let stored = StoredRecords(
            registry, leases.heartbeats, CheckTable(id: NodeID(1), zone: "sh001", hashSeed: 1),
            OpenPorts(), CrashReports(), Removals(settings: NodeSettings(), hashSeed: 1),
            Overrides())
        return RecordSource(
            registry: registry, leases: leases, stored: stored)
    }

    @Test func `a parked poll is woken by a change, and its app goes with it`() {
        var (registry, now) = (Registry(hashSeed: 1, buckets: 1), step(at: 100))
        var watches = Watches(
            settings: NodeSettings(), nodesAppKey: appKey("infra.discovery"), at: now.moment)
        var batch = Batch()
        var query = Query(.apps(batch.store(apps: [(appKey("a.b"), 0)]), .anyStatus))
        query.wait = Query.Wait(hold: 30 * second)
        let outcome = watches.run(query, RequestID(1), batch, &registry, in: &now)
        #expect(outcome == nil && watches.waiterCount == 1 && registry.appCount == 1)
        let slot = registry.insert(CoreTests.registry("a")[0], app: AppIndex(0), renewed: now.wall)
        watches.publish(AppIndex(0), version: 5, &registry, at: now.now)
        watches.flush(&registry, in: &now)
        guard case .answer(RequestID(1), .apps(let views, _))? = now.effects.first else {
            Issue.record("the poll is not woken")
            return
        }
        #expect(views.map(\.instanceCount) == [1])
        registry.remove(slot)
        watches.prune(AppIndex(0), &registry)
        #expect(registry.appCount == 0)
    }

    @Test func `a client waits for the peer of its zone, and not for one that has failed`() throws {
        var settings = NodeSettings()
        settings.cluster.configured = [.init(address: "d2", zone: settings.zone)]
        var (cluster, now) = (
            Cluster(id: NodeID(1), settings: settings, now: instant(0)), step(at: 0)
        )
        let (peer, records) = (PeerIndex(index: 0), records(registry("a")))
        cluster.start(canServe: false, at: now.now)
        cluster.beginSync(with: peer, records, in: &now)
        let found = PeerReply(node: NodeID(2), outcome: .answered(.later))
        _ = cluster.receive(found, to: cluster.lastCall, records.registry, in: &now)
        now.effects = []
        let write = AckTracker.Write(request: RequestID(9), storage: .needless)
        _ = cluster.replicate([key("a")], as: .registration, for: write, in: &now)
        cluster.sendBatch(to: peer, records, in: &now)
        #expect(cluster.waitingWrites == 1 && now.effects.count == 1)
        let failure = PeerReply(outcome: .failed("cut"))
        let contact = cluster.receive(failure, to: cluster.lastCall, records.registry, in: &now)
        #expect(contact?.transition == .lost && cluster.waitingWrites == 0)
        #expect(cluster.reports(at: now.now).map(\.writesQueued) == [1])
    }

    @Test func `an operator goes on waiting while the store begins anew`() {
        var settings = NodeSettings()
        settings.hasStore = true
        var (store, now) = (StoreQueue(settings: settings, now: instant(0)), step(at: 0))
        store.append(urgent: [key("a").drain], waiting: [7], since: now.now)
        var acknowledged: [[UInt64]] = []
        for isEmpty in [true, false] {
            let head = Transaction(time: now.wall)
            store.save(records(registry("a", "b")), head: head, holdsAll: true, in: &now)
            acknowledged.append(store.saved(isEmpty: isEmpty, pause: 0, at: now.now))
        }
        #expect(acknowledged == [[], [7]])
        guard case .save(let last)? = now.effects.last else { return }
        #expect(last.startsOver && last.rows.map(\.key) == [key("a").drain, key("a"), key("b")])
    }

    @Test func `a node outdoes a record of itself once in ten seconds`() {
        var own = OwnInstance(settings: NodeSettings())
        let outcomes = [0, 9, 10].map { own.contest(at: instant($0)) }
        #expect(outcomes == [true, false, true])
    }
}
