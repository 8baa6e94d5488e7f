import DiscoveryBilibiliNodes
import DiscoveryCore

/// Messages between hosts, and from clients.
extension World {
    /// Sends a call of a node to another one.
    func send(_ call: NodeCall, from host: Host) {
        var call = call
        // Simulated records are so alike that no backlog of them would outlast compression.
        if slowLinks?.isThin == true { call.isCompressed = false }
        host.calls[call.id] = call
        trace.fold(call.id)
        trace.fold(Signature.of(call.request))
        trace.add(now, host.name, "-> \(name(of: call.address))", Signature.text(call.request))
        if !host.isBilibili { see(.sent(host, call)) }
        let deadline = host.clock.moment(at: now).monotonic + call.timeout
        queue.push(
            .timedOut(host: host.index, incarnation: host.incarnation, call: call.id),
            at: host.clock.time(of: deadline, now: now))
        guard let target = self.host(at: call.address),
            !network.dropsCalls(from: host, to: target),
            let delay = network.delay(of: call.request, from: host, to: target)
        else { return }
        let message = Message(
            sender: .host(host.index, incarnation: host.incarnation, call: call.id),
            content: .peer(call.request), release: host.release)
        carry(
            .arrived(host: target.index, message), of: MessageSize.of(call), from: host, to: target,
            for: (host.index, host.incarnation, call.id), after: delay)
        if let second = network.secondDelay(after: delay) {
            queue.push(.arrived(host: target.index, message), at: now + second)
        }
    }

    func arrived(_ host: Host, _ message: Message) {
        if host.isPaused { return host.inbox.append(.arrived(host: host.index, message)) }
        guard host.isRunning, host.isListening || host.isWaiting else {
            return refuse(message, at: host)
        }
        if host.isHalfOpen || isCalledOff(message) { return }
        trace.fold(UInt64(host.index))
        switch (message.sender, message.content) {
        case (.provider(let index, _), .client(.register)),
            (.provider(let index, _), .client(.renew)):
            see(.called(host, provider: index))
        default: break
        }
        switch host.process {
        case .none: break
        case .own: receive(decode(message), at: host)
        case .bilibili(let node): receive(message, at: host, node)
        }
    }

    private func isCalledOff(_ message: Message) -> Bool {
        guard case .host(let index, let incarnation, let call) = message.sender else {
            return false
        }
        return hosts[index].incarnation == incarnation && hosts[index].calledOff.contains(call)
    }

    /// Refuses a message, because no process listens on the host.
    private func refuse(_ message: Message, at host: Host) {
        reply(
            to: message.sender, from: host,
            PeerAnswer(node: nil, outcome: .noAnswer("connection refused")), ClientAnswer.failed)
    }

    /// Sends an answer back to the sender: `reply` to a node, `answer` to a client.
    func reply(
        to sender: Message.Sender, from host: Host, _ reply: @autoclosure () -> PeerAnswer,
        _ answer: @autoclosure () -> ClientAnswer
    ) {
        switch sender {
        case .host(let index, let incarnation, let call):
            guard let delay = network.delay(of: nil, from: host, to: hosts[index]) else { return }
            let reply = network.spoiled(hosts[index].calls[call]?.request) ?? reply()
            carry(
                .replied(host: index, incarnation: incarnation, call: call, reply),
                of: hosts[index].calls[call].map { MessageSize.of(reply, to: $0) } ?? 0, from: host,
                to: hosts[index], for: (index, incarnation, call), after: delay)
        case .provider(let index, let serial):
            guard let delay = network.clientDelay(host) else { return }
            queue.push(.providerAnswered(index, serial: serial, answer()), at: now + delay)
        case .watcher(let index, let serial):
            guard let delay = network.clientDelay(host) else { return }
            queue.push(.watcherAnswered(index, serial: serial, answer()), at: now + delay)
        case .watcherLeft: break
        }
    }

    func replied(_ host: Host, _ incarnation: Int, _ call: UInt64, _ reply: PeerAnswer) {
        guard host.incarnation == incarnation, host.isRunning else { return }
        if host.isPaused {
            host.inbox.append(
                .replied(host: host.index, incarnation: incarnation, call: call, reply))
            return
        }
        guard let request = host.calls.removeValue(forKey: call) else { return }
        trace.fold(call)
        trace.add(
            now, host.name, "<- \(name(of: request.address))",
            "\(Signature.name(request.request)): \(Signature.text(reply.outcome))")
        if !host.isBilibili { see(.replied(host, request, reply)) }
        switch host.process {
        case .none: break
        case .own:
            guard let own = host.own else { return }
            let now = host.clock.moment(at: now).monotonic
            carryOut(own.translator.answered(call, reply, at: now), host)
        case .bilibili(let node):
            node.replied(call, reply, at: host.clock.moment(at: now))
            carryOut(node, host)
        }
    }

    /// Sends a request of a client. If the network loses it, there is no answer.
    func send(
        _ request: ClientRequest, from sender: Message.Sender, to host: Host,
        after wait: TimeSpan = .zero
    ) {
        if case .provider(let index, _) = sender, network.isCut(machine: index, from: host) {
            return
        }
        guard let delay = network.clientDelay(host) else { return }
        queue.push(
            .arrived(
                host: host.index, Message(sender: sender, content: .client(request), sent: now)),
            at: now + wait + delay)
    }

    func host(at address: String) -> Host? { hosts.first { $0.address == address } }

    func name(of address: String) -> String { host(at: address)?.name ?? address }
}
