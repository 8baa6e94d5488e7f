/// What operators, the server and tests are shown of a node. None of this changes an instance.
extension Node {
    package var id: NodeID { cluster.id }
    package var statistics: NodeStatistics { journal.statistics }
    package var isStopping: Bool { watches.isStopping }
    /// Whether the node does not listen yet.
    package var isJoining: Bool { cluster.address.isEmpty }
    /// Whether the node has opened its port to its seeds' questions, and still asks its own.
    package var isWaiting: Bool { restoration.isWaiting && restoration.judgement != nil }
    package var isProtectedAtStart: Bool { watches.readiness.isProtected }
    package var withholdsLists: Bool { watches.readiness.report(at: pauses.lastStep) != nil }
    package var isTransferring: Bool { watches.readiness.isCopying }
    package var isSelfPreserving: Bool { leases.isSelfPreserving }

    // MARK: Sizes

    /// The memory for an app that exists only because one poll waits for it.
    package static let askedAppBytes = App.byteCount + Watches.subscriptionBytes

    /// The memory of all instances that were replaced or removed so far. A view that is kept keeps
    /// at most as much alive as this has grown since.
    package var retiredBytes: Int { journal.retiredBytes }

    /// Roughly the memory that the node takes, without the views.
    package var byteCount: Int {
        mutating get {
            registry.byteCount + registry.detailBytes + registry.appCount * App.byteCount
                + watches.byteCount
                + registry.amendments.count * 250 + removals.byteCount
                + successors.byteCount + checks.byteCount + openPorts.byteCount
                + protocolRules.byteCount + cluster.byteCount + leases.overdue.byteCount
                + registry.deltaLogCount * DeltaLog.entryBytes + registry.changeLog.byteCount
        }
    }

    package var instanceCount: Int { registry.instanceCount }
    package var applicationCount: Int { registry.appCount }
    package var waiterCount: Int { watches.waiterCount }
    package var tombstoneCount: Int { removals.cancelCount }
    package var tombstonesDropped: Int { removals.droppedCount }
    package var census: Census { registry.census }
    package var drainCount: Int { registry.traffic.rules.countsInForce[.drain] ?? 0 }
    package var overdueCount: Int { leases.significant.overdue }
    package var expectedCount: Int { leases.significant.expected }

    /// The same numbers for one env, by which self-preservation decides.
    package func leaseCounts(in env: String) -> (overdue: Int, expected: Int) {
        let found = leases.envs.first { $0.name == env && $0.zoneCount > 0 }
        let numbers = found?.guardState.counts.significant ?? .init()
        return (numbers.overdue, numbers.expected)
    }

    /// Drops all views, because memory is short. They can be made again.
    package mutating func dropViews() { watches.dropViews(&registry) }

    // MARK: Peers and store

    /// `/nodes`: this node and the others of its zone.
    package var nodes: [NodeEntry] { nodes(ofAllZones: false) }

    func nodes(ofAllZones: Bool) -> [NodeEntry] {
        cluster.nodes(ofAllZones: ofAllZones).map {
            var entry = $0
            entry.openAddress = settings.dialedPort.address(of: entry.address)
            return entry
        }
    }

    /// The peers that are sent the writes made here, in no particular order.
    package var targets: [String] { cluster.targetAddresses }
    /// Whether every reachable target has acknowledged everything.
    package var isFlushed: Bool { cluster.isFlushed }
    /// How many clients wait until peers have their writes.
    package var waitingWrites: Int { cluster.waitingWrites }
    /// How many announced nodes are not called because there are too many.
    package var membersRefused: Int { cluster.membersRefused }

    package func peerReports(at now: Moment) -> [PeerReport] { cluster.reports(at: now.monotonic) }

    package var unsavedCount: Int { store.unsavedCount(slotCount: registry.slots.count) }

    /// Whether the store lacks more than the records transferred from a peer.
    package var owesWritesToStore: Bool { store.owesWrites }

    package func countUnstored() -> Int { store.countUnstored(records) }

    package func savingLag(at now: Instant) -> TimeSpan { store.lag(at: now) }

    /// `moment` is by this machine's clock, right or wrong, like the time of a transaction.
    package func snapshot(at moment: Moment) -> Snapshot {
        let holdsAll = watches.readiness.holdsAll(at: moment.monotonic)
        return Snapshot(records, events: journal.events, holdsAll: holdsAll, at: moment)
    }

    // MARK: Instances

    package func held(_ key: InstanceKey) -> Instance? { registry.instance(key) }

    /// All instances of an app, in no particular order; nil if there are none.
    package func held(_ key: AppKey) -> (
        latest: Int64, instances: [Instance], schedule: ZoneSchedule?
    )? {
        guard let app = registry.findApp(key.packed.span).map({ registry.apps[Int($0)] }),
            app.instanceCount > 0
        else { return nil }
        return (app.latest(), app.zones.flatMap(\.members).map(\.instance), app.schedule)
    }

    package func drains(at now: Moment) -> [DrainEntry] { registry.drainEntries(at: now) }

    package var healthSummary: HealthSummary {
        var liveness = registry.traffic.unhealthyCounts
        liveness.add(instanceCount - liveness.values.reduce(0, +), to: .healthy)
        return checks.summary(
            crashed: crashes.reports.shownSlots, permanent: leases.permanents.count,
            liveness: liveness)
    }

    package func report(at now: Moment) -> NodeReport { report(journal.statistics, at: now) }

    private func report(_ statistics: NodeStatistics, at now: Moment) -> NodeReport {
        NodeReport(
            statistics: statistics, instances: census, applications: applicationCount,
            waiters: waiterCount, tombstones: tombstoneCount, tombstonesDropped: tombstonesDropped,
            drains: drainCount, traffic: registry.trafficFigures, health: healthSummary,
            expected: expectedCount,
            overdue: overdueCount,
            isSelfPreserving: leases.protects { !$0.isOfLoadTest },
            isProtectedAtStart: isProtectedAtStart,
            withholding: watches.readiness.report(at: now.monotonic),
            isStopping: isStopping,
            isJoining: isJoining, isFlushed: isFlushed, unsaved: unsavedCount,
            savingLag: savingLag(at: now.monotonic), peers: peerReports(at: now),
            membersRefused: membersRefused)
    }

    package func facts(at now: Moment) -> NodeFacts { facts(journal.statistics, at: now) }

    func facts(_ statistics: NodeStatistics, at now: Moment) -> NodeFacts {
        NodeFacts(
            report: report(statistics, at: now), isTransferring: isTransferring,
            holdsAll: watches.readiness.holdsAll(at: now.monotonic),
            instanceBytes: (instanceBytes, settings.instanceBytesMax),
            entries: nodes(ofAllZones: true),
            registered: held(watches.nodesAppKey)?.instances ?? [],
            apps: appCensus(at: now.monotonic, onlyTroubled: true), rules: trafficRules(at: now),
            stranded: registry.census.stranded(
                nodeZones: cluster.zones, formerEnv: restoration.formerEnv),
            awaitedSeeds: isWaiting ? cluster.silentSeeds : nil,
            lastUnstoredWrite: cluster.lastUnstoredWrite)
    }

    mutating func respond(to survey: EventSurvey, unheard: [String], in step: inout Step) {
        let env = survey.query.app.packed[survey.query.app.env.range]
        var report = EventReport(
            events: survey.events, unheard: unheard, rows: rows(of: survey.query, at: step.now),
            isSelfPreserving: leases.protects { $0.name.utf8.elementsEqual(env) })
        let cut = max(survey.cutUntil, step.journal.events.forgottenUntil(of: survey.query.app))
        report.cutUntil = cut > .min ? cut : nil
        report.isFailingOpen = checks.isFailingOpen(survey.query.app)
        step.respond(to: survey.request, .events(report))
    }

    /// The instances with the hostname that the query names, unlisted ones too.
    private func rows(of query: EventQuery, at now: Instant) -> [EventReport.Row] {
        guard !query.hostname.isEmpty, let app = registry.findApp(query.app.packed.span) else {
            return []
        }
        var zones = registry.apps[Int(app)].zones.map(\.name)
        let unlisted = registry.apps[Int(app)].unlisted.keys.map { Array($0.packed[$0.zone.range]) }
        zones += Set(unlisted).subtracting(zones).sorted { $0.precedes($1) }
        return zones.prefix(EventReport.rowsMax).compactMap { zone in
            guard let key = InstanceKey(query.app, zone: zone, hostname: query.hostname),
                let slot = registry.find(key)
            else { return nil }
            let age = leases.heartbeats.age(of: slot, at: now)
            return EventReport.Row(
                instance: registry[slot], age: age,
                isOverdue: age >= leases.overdueAfter(of: slot),
                hasShare: registry.apps[Int(app)].hasShare(zone, callers: cluster.zones),
                isPermanent: leases.isPermanent(slot), checker: checks.checkingNode(of: slot))
        }
    }

    /// Checks all running counts by counting again. O(n): only tests call this.
    package func checkInvariants() {
        var node = self
        for slot in registry.allSlots {
            let held = registry[slot]
            var derived = node.conditions(of: slot, with: held.content, at: pauses.lastStep)
            // A sweep brings the liveness of many instances up to date over several steps.
            derived.liveness = held.liveness
            precondition(derived == held.conditions, "a condition is not committed")
        }
        leases.checkInvariants()
        crashes.checkInvariants()
        registry.checkInvariants()
        watches.checkInvariants(registry)
    }
}
