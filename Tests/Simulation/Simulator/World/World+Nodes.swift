import DiscoveryBilibiliNodes
import DiscoveryCore

/// Steps of the nodes of this project, and their effects.
extension World {
    /// How late a tick may be, because clocks drift.
    private static let punctuality = 25 * TimeSpan.millisecond

    func step(_ host: Host, _ batch: borrowing Batch) {
        guard let own = host.own else { return }
        let moment = host.clock.moment(at: now)
        host.missedDeadline = host.due < moment.monotonic - World.punctuality
        seeStep(.willStep(host))
        var effects: [Effect] = []
        own.node.step(batch, at: moment, effects: &effects)
        stepCount += 1
        host.lastStep = now
        if stepCount.isMultiple(of: 50) { own.node.checkInvariants() }
        // The checkers see a write before its answer, which may come in the same step.
        if let writing { written(own.node.held(writing.key)) }
        for effect in effects { carryOut(effect, host) }
        seeStep(.stepped(host))
        schedule(host)
        if host.isStopping, own.isFlushed, !awaitsStore(host) { end(host) }
        if let verdict = host.verdict.take() { follow(verdict, at: host) }
    }

    func ticked(_ host: Host) {
        guard host.tickAt == now else { return }
        host.tickAt = nil
        guard let own = host.own, !host.isPaused else { return }
        let due = own.node.nextDeadline ?? .max
        guard due <= host.clock.moment(at: now).monotonic else { return schedule(host) }
        host.idleTicks += 1
        if host.idleTicks > 10_000 {
            fail(
                "world", "\(host.name) asks for a tick again and again, deadline \(due.nanoseconds)"
            )
        }
        var batch = Batch()
        batch.inputs.append(.ticked)
        step(host, batch)
    }

    func schedule(_ host: Host) {
        guard let own = host.own, !host.isPaused else { return }
        guard let due = own.node.nextDeadline else {
            host.due = .max
            return
        }
        // `.min` means that the node has more to do at once. If a pause has made it miss its
        // deadline, that deadline stays, because the rest of the work is late too.
        if due > .min {
            host.due = due
        } else if !host.missedDeadline {
            host.due = host.clock.moment(at: now).monotonic
        }
        let time = host.clock.time(of: due, now: now)
        if time > now { host.idleTicks = 0 }
        if let tickAt = host.tickAt, tickAt <= time, tickAt >= now { return }
        host.tickAt = time
        queue.push(.ticked(host: host.index), at: time)
    }

    private func carryOut(_ effect: Effect, _ host: Host) {
        switch effect {
        case .answer(let id, let answer): self.answer(id, answer, host)
        case .call(let call):
            guard let own = host.own else { return }
            let now = host.clock.moment(at: now).monotonic
            carryOut(own.translator.start(call, at: now), host)
        case .probe(let probe): carryOut(probe, from: host)
        case .check(let run): carryOut(run, from: host)
        case .joined:
            host.isWaiting = false
            queue.push(
                .listened(host: host.index, incarnation: host.incarnation),
                at: now + TimeSpan.millisecond)
        case .waiting: host.isWaiting = true
        case .judged(let verdict): host.verdict = verdict
        case .save(let transaction):
            host.isStoreEmptied = !host.disk.write(transaction)
            let done = host.defect == .hungDisk ? options.seconds * TimeSpan.second : now
            queue.push(.saved(host: host.index, incarnation: host.incarnation), at: max(done, now))
        case .note(let note): noted(note, host)
        }
    }

    /// Carries out what the translator makes of a node's calls, and of the answers to them.
    func carryOut(_ outputs: [Translator.Output], _ host: Host) {
        for output in outputs {
            switch output {
            case .request(let request):
                var call = NodeCall(
                    id: request.id, address: request.address,
                    request: NodeRequest(request.content), timeout: request.timeout)
                call.isCompressed = request.isCompressed
                call.limit = now + ClusterSettings().callDurationMax
                send(call, from: host)
            // The node takes the reply in a step of its own, because this one may have more
            // effects.
            case .reply(let call, let reply):
                queue.push(
                    .translated(
                        host: host.index, incarnation: host.incarnation, call: call, reply),
                    at: now)
            }
        }
    }

    func translated(_ host: Host, _ incarnation: Int, _ call: UInt64, _ reply: PeerReply) {
        guard host.incarnation == incarnation, host.isRunning else { return }
        if host.isPaused {
            return host.inbox.append(
                .translated(host: host.index, incarnation: incarnation, call: call, reply))
        }
        var batch = Batch()
        batch.inputs.append(.peerReplied(call, reply))
        step(host, batch)
    }

    func saved(_ host: Host, _ incarnation: Int) {
        guard host.incarnation == incarnation, host.isRunning else { return }
        if host.isPaused {
            return host.inbox.append(.saved(host: host.index, incarnation: incarnation))
        }
        var batch = Batch()
        batch.inputs += [.storeLost(host.disk.isLost), .saved(isEmpty: host.isStoreEmptied)]
        step(host, batch)
    }

    private func noted(_ note: Note, _ host: Host) {
        let text = NoteText.of(note)
        if let key = text.key {
            trace.fold(Names.fold(key.packed, from: UInt64(host.index)))
            trace.add(now, host.name, text.what, Names.text(key) + text.details())
        } else {
            trace.add(now, host.name, "note", text.details())
        }
        if text.isChange { lastChange = now }
        switch note {
        case .survivedCancel(let instance), .reinstated(let instance): renumbered(instance, host)
        default: break
        }
        see(.noted(host, note))
    }

    // MARK: Requests

    func receive(_ message: Message, at host: Host) {
        if case .watcherLeft(let index, let serial) = message.sender {
            return left(index, serial, host)
        }
        let id = RequestID(nextRequest)
        nextRequest += 1
        let moment = host.clock.moment(at: now)
        let request = PendingRequest(
            host: host.index, incarnation: host.incarnation, sender: message.sender,
            request: message.content, arrived: now, monotonic: moment.monotonic,
            sent: message.sent ?? now, step: stepCount + 1)
        var batch = Batch()
        var isFromBilibili = false
        if case .host(let index, _, _) = message.sender { isFromBilibili = hosts[index].isBilibili }
        if case .client(let client) = message.content, client.isWrite {
            return write(client, id, host, request)
        }
        Delivery.put(message.content, id, isFromBilibili: isFromBilibili, into: &batch)
        connect(message.sender, to: host, &batch)
        pending[id.rawValue] = request
        if case .watcher(let index, let serial) = message.sender {
            heldPolls[index] = HeldPoll(request: id.rawValue, serial: serial)
        }
        see(.received(host, id, request))
        step(host, batch)
    }

    /// Gives a write of a client to the node, and looks at the instance before and after. That
    /// shows which version the node gave the write.
    private func write(
        _ client: ClientRequest, _ id: RequestID, _ host: Host, _ request: PendingRequest
    ) {
        let key: InstanceKey
        let kind: SourceWrite.Kind
        switch client {
        case .register(let registration): (key, kind) = (registration.key, .register)
        case .cancel(let cancelled): (key, kind) = (cancelled, .cancel)
        case .set(let change): (key, kind) = (change.key, .set)
        case .renew, .poll: return
        }
        let before = instance(key, on: host)
        let others = kind == .cancel ? hosts.filter { $0 !== host && $0.zone == host.zone } : []
        let holders = others.filter { instance(key, on: $0) != nil }.map(\.index)
        let number = oracle.nextNumber
        var request = request
        request.write = number
        pending[id.rawValue] = request
        see(.received(host, id, request))
        let moment = host.clock.moment(at: now)
        let peers = host.own?.node.peerReports(at: moment) ?? []
        var batch = Batch()
        Delivery.put(.client(client), id, isFromBilibili: false, into: &batch)
        connect(request.sender, to: host, &batch)
        writing = Writing(
            number: number, kind: kind, key: key, before: before, wall: moment.wall, host: host,
            peers: peers, holders: holders)
        step(host, batch)
    }

    /// The client has closed the connection of this poll. It may have opened a later one.
    private func left(_ watcher: Int, _ serial: Int, _ host: Host) {
        guard let held = heldPolls[watcher], held.serial == serial,
            let request = pending[held.request], request.host == host.index,
            request.incarnation == host.incarnation
        else { return }
        heldPolls[watcher] = nil
        pending[held.request] = nil
        var batch = Batch()
        batch.inputs.append(.clientLeft(RequestID(held.request)))
        step(host, batch)
    }

    private func answer(_ id: RequestID, _ answer: Outcome, _ host: Host) {
        if id == World.operatorRequest {
            operatorCode = Delivery.code(answer)
            if case .drained(let report) = answer { see(.drained(host, report)) }
            if case .steered(let report) = answer { see(.steered(report)) }
            return
        }
        guard let request = pending.removeValue(forKey: id.rawValue) else {
            return see(.answeredUnasked(host, id))
        }
        let code = Delivery.code(answer)
        trace.fold(id.rawValue)
        trace.fold(Int64(code))
        see(.answered(host, id, request, answer))
        if let number = request.write, code == 0 { acknowledge(number, request, host) }
        switch request.request {
        case .peer(let peer):
            let wall = host.clock.moment(at: now).wall
            let response = Delivery.reply(
                decode(answer, from: host), to: peer, from: host.own?.id ?? NodeID(0), wall: wall)
            reply(to: request.sender, from: host, response, .failed)
        case .client:
            reply(
                to: request.sender, from: host, PeerAnswer(outcome: .noAnswer("")),
                ClientAnswer(
                    code: code, seen: World.seen(answer), incarnation: request.incarnation))
        case .left: break
        }
    }

    private static func seen(_ answer: Outcome) -> ClientAnswer.Seen? {
        guard case .apps(let views, missing: _) = answer, let view = views.first else {
            return nil
        }
        return ClientAnswer.Seen(
            latest: view.latest, signature: Names.signature(view),
            isEmpty: view.instanceCount == 0)
    }
}
