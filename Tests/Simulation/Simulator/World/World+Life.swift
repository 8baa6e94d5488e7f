import DiscoveryBilibiliNodes
import DiscoveryCore

/// How processes start and end.
extension World {
    func start(_ host: Host) {
        guard !host.isRunning else { return }
        host.incarnation += 1
        chooseRelease(of: host)
        host.isListening = false
        host.isStopping = false
        host.tickAt = nil
        host.due = .max
        host.calls = [:]
        host.calledOff = []
        lastChange = now
        trace.add(now, host.name, "start", "for the \(host.incarnation). time")
        setBootClock(of: host)
        let moment = host.clock.moment(at: now)
        let isAlone = LateStore.hasSeedName(options) && host === hosts.last
        let seeds = (isAlone ? [host] : seeds(of: host)).map(\.asSeed)
        if host.isBilibili {
            let node = BilibiliNode(
                zone: host.zoneName, address: host.address, hostname: "node\(host.index)",
                seeds: seeds,
                protectedUntil: options.startupProtection > .zero
                    ? moment.monotonic + BilibiliNode.startupProtection : .min,
                seed: nodeRandom.next())
            host.process = .bilibili(node)
            node.start()
            return carryOut(node, host)
        }
        let id = NodeID(nodeRandom.next())
        host.process = .own(
            OwnNode(
                settings: settings(host, seeds), bilibiliSettings: bilibiliSettings, id: id,
                seed: nodeRandom.next(), now: moment))
        see(.started(host))
        var batch = Batch()
        batch.inputs.append(
            .scheduled(
                host.schedules.sorted { $0.key < $1.key }.map { app, revision in
                    Scheduled(
                        app: Names.app(app), schedule: Names.schedule(revision: revision))
                }))
        if hasPorts {
            batch.inputs.append(.probesAllowed { _ in .always })
        }
        if hasChecks || hasPorts { batch.inputs.insert(.checksAllowed { _, _ in nil }, at: 0) }
        batch.inputs += firstInputs(of: host)
        step(host, batch)
        if LateStore.hasSeedName(options), !isAlone { publishSeeds(to: hosts[hosts.count - 1]) }
    }

    /// In half of the worlds with few seeds, the first host does not even name itself.
    func seeds(of host: Host) -> [Host] {
        guard options.faults.contains(.fewSeeds) else { return hosts }
        if host.index == 0, options.seed.isMultiple(of: 2) { return [] }
        return hosts.filter { $0.index == 0 || $0 === host }
    }

    /// The name that is the host's seed gets the addresses of all hosts.
    private func publishSeeds(to host: Host) {
        var batch = Batch()
        batch.inputs.append(.reconfigured(settings(host, hosts.map(\.asSeed))))
        step(host, batch)
    }

    private func settings(_ host: Host, _ seeds: [ClusterSettings.ConfiguredNode]) -> NodeSettings {
        var settings = NodeSettings()
        settings.zone = host.zoneName
        settings.hostname = "node\(host.index)"
        settings.lease = options.lease
        settings.overdueAfter = options.lease * 2 / 3
        settings.protectionCeiling = options.ceiling
        settings.pollHold = options.pollHold
        settings.startupProtection = options.startupProtection
        // Every fetch makes a new view.
        settings.fetchAge = -TimeSpan.nanosecond
        settings.hasStore = hasStore(host)
        settings.addressesOverlap = options.seed.isMultiple(of: 2)
        settings.isolatesApps = Mover.isolatesApps(options)
        settings.cluster.configured = seeds
        settings.cluster.hasSeedNames = LateStore.hasSeedName(options)
        settings.cluster.buckets = World.bucketCount
        if !options.faults.isDisjoint(with: [.oldStores, .longOutage]) {
            (settings.clusterName, settings.tombstonesMax) = (
                Backstory.clusterName, Backstory.tombstonesMax
            )
        }
        // Small budgets spread the reviews of a small world over many steps.
        if options.seed.isMultiple(of: 3) { settings.reviewsPerStepMax = 1 }
        if options.faults.contains(.thinLinks) {
            (settings.cluster.batchBytesMax, settings.cluster.batchCountMax) = (4_096, 64)
        }
        if options.faults.contains(.tightLimits) {
            settings.wakesPerStepMax = 1
            settings.evictionsPerStepMax = 1
            settings.tombstonesMax = 50
            settings.cluster.batchCountMax = 2
            settings.cluster.batchBytesMax = 300
            settings.cluster.replyBytesMax = 300
            settings.cluster.entriesBytesMax = 100
            settings.cluster.outboxMax = options.outboxMax ?? settings.cluster.outboxMax
        }
        return settings
    }

    private var bilibiliSettings: BilibiliSettings {
        var settings = BilibiliSettings()
        settings.renewalAgeMax = options.lease / 3
        settings.fetchAllInterval = options.fetchAllInterval
        if options.faults.contains(.tightLimits) {
            settings.writesMax = 1
            settings.recordsMax = 1
        }
        return settings
    }

    func listened(_ host: Host, _ incarnation: Int) {
        guard host.incarnation == incarnation, host.own != nil else { return }
        if host.isPaused {
            return host.inbox.append(.listened(host: host.index, incarnation: incarnation))
        }
        (host.isListening, host.opened) = (true, now)
        trace.add(now, host.name, "listens", "")
        see(.rewired)
        var batch = Batch()
        let secure = host.index.isMultiple(of: 2) ? "\(host.name):7443" : nil
        batch.inputs.append(.announced(address: host.address, secure: secure))
        step(host, batch)
    }

    /// Ends the process. All that it remembered is lost.
    func end(_ host: Host) {
        guard host.isRunning else { return }
        trace.add(now, host.name, "ended", "")
        let isOwn = host.own != nil
        host.process = .none
        correctBootClock(of: host)
        (host.isListening, host.isWaiting) = (false, false)
        host.isStopping = false
        host.isPaused = false
        host.inbox = []
        host.calls = [:]
        // The callers that wait for an answer find the connection broken.
        let broken = pending.keys.filter { pending[$0]?.host == host.index }.sorted()
        for id in broken {
            guard let request = pending.removeValue(forKey: id) else { continue }
            refuse(request.sender, host)
        }
        if isOwn { see(.stopped(host)) }
        // All nodes run after the faults, also one that was still about to stop when they ended.
        if phase != .faults { queue.push(.fault(.start(host.index)), at: now + TimeSpan.second) }
    }

    private func refuse(_ sender: Message.Sender, _ host: Host) {
        reply(
            to: sender, from: host,
            PeerAnswer(node: nil, outcome: .noAnswer("the connection broke")), .failed)
    }

    /// Lets the process leave the cluster, and ends it once everything is sent.
    func stop(_ host: Host) {
        guard host.isRunning, !host.isStopping else { return }
        trace.add(now, host.name, "stops", "")
        host.isStopping = true
        // A real node writes a deleted store again before it ends.
        host.disk.isDoomed = false
        switch host.process {
        case .none: break
        case .bilibili(let node):
            node.stop()
            carryOut(node, host)
            end(host)
        case .own:
            var batch = Batch()
            batch.inputs.append(.stopping)
            step(host, batch)
        }
    }

    // MARK: bilibili nodes

    func receive(_ message: Message, at host: Host, _ node: BilibiliNode) {
        let id = RequestID(nextRequest)
        nextRequest += 1
        let moment = host.clock.moment(at: now)
        pending[id.rawValue] = PendingRequest(
            host: host.index, incarnation: host.incarnation, sender: message.sender,
            request: message.content, arrived: now, monotonic: moment.monotonic,
            sent: message.sent ?? now, step: stepCount + 1)
        node.handle(id, message.content, at: moment)
        carryOut(node, host)
    }

    func carryOut(_ node: BilibiliNode, _ host: Host) {
        let acts = node.acts
        node.acts = []
        for act in acts {
            switch act {
            case .call(let call): send(call, from: host)
            case .callOff(let call):
                host.calls[call] = nil
                host.calledOff.insert(call)
            case .answer(let id, let reply): answer(id, reply, host)
            case .listen:
                (host.isListening, host.opened) = (true, now)
                trace.add(now, host.name, "listens", "")
                queue.push(
                    .bilibiliTicked(host: host.index, incarnation: host.incarnation), at: now)
            }
        }
    }

    private func answer(_ id: RequestID, _ answer: BilibiliNode.Reply, _ host: Host) {
        guard let request = pending.removeValue(forKey: id.rawValue) else { return }
        trace.fold(Int64(answer.code))
        var isToBilibili = true
        if case .host(let index, _, _) = request.sender { isToBilibili = hosts[index].isBilibili }
        var peer = NodeRequest.nodes
        if case .peer(let asked) = request.request { peer = asked }
        reply(
            to: request.sender, from: host,
            Delivery.reply(
                answer, to: peer, isToBilibili: isToBilibili,
                wall: host.clock.moment(at: now).wall),
            ClientAnswer(code: answer.code, seen: nil))
    }

    func bilibiliTicked(_ host: Host, _ incarnation: Int) {
        guard host.incarnation == incarnation, let node = host.bilibili else { return }
        if host.isPaused {
            return host.inbox.append(.bilibiliTicked(host: host.index, incarnation: incarnation))
        }
        node.tick(at: host.clock.moment(at: now))
        carryOut(node, host)
        queue.push(
            .bilibiliTicked(host: host.index, incarnation: incarnation),
            at: now + BilibiliNode.renewalInterval)
    }
}
