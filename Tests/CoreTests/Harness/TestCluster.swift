import DiscoveryCore
import TestSupport

/// Some nodes and recorders on one clock, with a network between them that delivers at once,
/// late, or not at all.
final class TestCluster {
    private struct Pending {
        let from: String
        let call: PeerCall
        let due: Instant
    }

    struct Sent {
        let from: String
        let to: String
        let exchange: Exchange
        /// Monotonic.
        let at: Instant
    }

    private(set) var nodes: [String: TestNode] = [:]
    /// Addresses in the order of their start: no dictionary decides what happens next.
    private(set) var order: [String] = []
    private var recorders: [String: Recorder] = [:]
    /// Directed pairs that nothing gets through.
    var cuts: Set<String> = []
    /// Directed pairs of which the second takes the first for none of its cluster.
    var notAdmitted: Set<String> = []
    /// Directed pairs of which only the calls of the first fail.
    var firewalls: Set<String> = []
    /// How long a call of the node takes to arrive; nil if it fails.
    var transit: (_ from: String, PeerCall) -> TimeSpan? = { _, _ in .zero }
    private var underWay: [Pending] = []
    /// Further addresses of nodes.
    var aliases: [String: String] = [:]
    /// Every message that left a node.
    private(set) var traffic: [Sent] = []
    /// What nodes answered.
    private(set) var replies: [ExchangeReply] = []
    private var unanswered: [Pending] = []
    /// Nodes whose process is stopped, with the messages that wait in their sockets.
    private var stopped: [String: [Exchange]] = [:]
    private var ids: UInt64 = 0
    private(set) var now = TestNode.start

    // MARK: Set-up

    @discardableResult
    func start(
        _ address: String, zone: String = "sh001", seeds: [String] = [],
        zones: [String: [String]] = [:], skew: TimeSpan = 0, stored: Transaction? = nil,
        _ change: (inout NodeSettings) -> Void = { _ in }
    ) -> TestNode {
        ids += 1
        let start = Moment(wall: now.wall + skew, monotonic: now.monotonic)
        let node = TestNode(id: ids, at: start) { settings in
            settings.zone = zone
            settings.hostname = address
            settings.cluster.buckets = 16
            settings.cluster.configured = seeds.map { .init(address: $0, zone: zone) }
            for (zone, addresses) in zones.sorted(by: { $0.key < $1.key }) {
                settings.cluster.configured += addresses.map { .init(address: $0, zone: zone) }
            }
            change(&settings)
        }
        nodes[address] = node
        order.removeAll { $0 == address }
        order.append(address)
        node.unjudged = stored
        feed(node, stored.map(Input.storeFound) ?? .started)
        settle()
        return node
    }

    /// Memory and all; the address answers no more.
    func kill(_ address: String) {
        nodes[address] = nil
        order.removeAll { $0 == address }
    }

    /// `isBilibili`: the recorder does not name itself in its answers.
    func record(_ address: String, isBilibili: Bool = false) -> Recorder {
        ids += 1
        let recorder = Recorder(id: isBilibili ? nil : NodeID(ids))
        recorders[address] = recorder
        return recorder
    }

    /// d1 with the recorders p1 and p2 in its zone, and two recorders in each of two other zones.
    static func withRecorders() -> (cluster: TestCluster, node: TestNode) {
        let cluster = TestCluster()
        let addresses = ["p1", "p2", "x1", "x2", "y1", "y2"]
        for address in addresses { _ = cluster.record(address) }
        let node = cluster.start(
            "d1", seeds: ["d1", "p1", "p2"],
            zones: ["sh002": ["x1", "x2"], "sh003": ["y1", "y2"]])
        cluster.wait(TimeSpan.second)
        for address in addresses { cluster.recorder(address).forget() }
        return (cluster, node)
    }

    func recorder(_ address: String) -> Recorder {
        guard let recorder = recorders[address] else { preconditionFailure("no such recorder") }
        return recorder
    }

    func cut(_ left: String, _ right: String) {
        cuts.insert("\(left)>\(right)")
        cuts.insert("\(right)>\(left)")
    }

    // MARK: Time

    /// Carries everything out that can happen without time passing.
    func settle() {
        var isQuiet = false
        while !isQuiet {
            isQuiet = true
            for address in order {
                guard let node = nodes[address] else { continue }
                for call in node.takeCalls() {
                    isQuiet = false
                    traffic.append(
                        Sent(
                            from: address, to: call.address, exchange: call.exchange,
                            at: now.monotonic))
                    switch transit(address, call) {
                    case nil: fail(call, "lost", node)
                    case TimeSpan.zero?: deliver(call, from: address, to: node)
                    case let delay?:
                        underWay.append(
                            Pending(from: address, call: call, due: now.monotonic + delay))
                    }
                }
                if let verdict = node.verdicts.first, let stored = node.unjudged.take() {
                    isQuiet = false
                    feed(node, .restored(verdict == .load ? stored : nil))
                    feed(node, .started)
                }
                if node.takeJoined() {
                    isQuiet = false
                    feed(node, .announced(address: address))
                }
            }
        }
    }

    func wait(_ duration: TimeSpan) {
        let end = now.monotonic + duration
        while true {
            settle()
            var next = end
            for address in running {
                if let due = nodes[address]?.nextDeadline { next = min(next, due) }
            }
            for pending in unanswered + underWay { next = min(next, pending.due) }
            move(to: max(next, now.monotonic))
            while let index = underWay.firstIndex(where: { $0.due <= now.monotonic }) {
                let sent = underWay.remove(at: index)
                if let node = nodes[sent.from] { deliver(sent.call, from: sent.from, to: node) }
            }
            let late = unanswered.filter { $0.due <= now.monotonic }
            unanswered.removeAll { $0.due <= now.monotonic }
            for pending in late {
                guard let node = nodes[pending.from] else { continue }
                fail(pending.call, "timed out", node)
            }
            var isDue = !late.isEmpty
            for address in running {
                guard let node = nodes[address], let due = node.nextDeadline,
                    due <= now.monotonic
                else { continue }
                isDue = true
                node.tick()
            }
            settle()
            if now.monotonic >= end, !isDue { return }
        }
    }

    private var running: [String] { order.filter { stopped[$0] == nil } }

    private func move(to monotonic: Instant) {
        let step = monotonic - now.monotonic
        now = Moment(wall: now.wall + step, monotonic: monotonic)
        for address in order {
            guard let node = nodes[address] else { continue }
            node.now = Moment(
                wall: node.now.wall + (monotonic - node.now.monotonic), monotonic: monotonic)
        }
    }

    /// Stops the process, as SIGSTOP does: its sockets take messages still.
    func stop(_ address: String) {
        precondition(!unanswered.contains { $0.from == address }, "the node waits for an answer")
        stopped[address] = []
    }

    /// The process goes on, and reads first what has waited. Whoever sent that has given up.
    func resume(_ address: String) {
        guard let waiting = stopped.removeValue(forKey: address), let node = nodes[address] else {
            return
        }
        for exchange in waiting { _ = node.answer(exchange) }
        node.tick()
        settle()
    }

    // MARK: Delivery

    /// Has a recorder answer, as it is told now, what it has kept waiting.
    func answerLate(_ address: String) {
        let waiting = unanswered.filter { $0.call.address == address }
        unanswered.removeAll { $0.call.address == address }
        for pending in waiting {
            guard let node = nodes[pending.from], let recorder = recorders[address],
                let outcome = recorder.answer(pending.call.exchange)
            else { continue }
            reply(outcome, from: recorder.id, at: now.wall, to: pending.call, node)
        }
        settle()
    }

    private func feed(_ node: TestNode, _ input: Input) {
        var batch = Batch()
        batch.inputs.append(input)
        node.step(batch)
    }

    private func fail(_ call: PeerCall, _ reason: String, _ node: TestNode) {
        feed(node, .peerReplied(call.id, PeerReply(outcome: .failed(reason))))
    }

    /// `wall`: the clock of whoever answers, who tells whole seconds.
    private func reply(
        _ outcome: PeerReply.Outcome, from id: NodeID?, at wall: WallTime, to call: PeerCall,
        _ caller: TestNode
    ) {
        let seconds = WallTime.epoch + wall.milliseconds / 1_000 * TimeSpan.second
        feed(caller, .peerReplied(call.id, PeerReply(node: id, wall: seconds, outcome: outcome)))
    }

    private func deliver(_ call: PeerCall, from address: String, to caller: TestNode) {
        let pending = Pending(from: address, call: call, due: now.monotonic + call.timeout)
        let way = "\(address)>\(call.address)"
        if cuts.contains(way) || firewalls.contains(way) { return fail(call, "cut off", caller) }
        if let recorder = recorders[call.address] {
            guard let outcome = recorder.receive(call.exchange) else {
                unanswered.append(pending)
                return
            }
            return reply(outcome, from: recorder.id, at: now.wall, to: call, caller)
        }
        let name = aliases[call.address] ?? call.address
        if stopped[name] != nil {
            stopped[name]?.append(call.exchange)
            unanswered.append(pending)
            return
        }
        guard let callee = nodes[name], !callee.isJoining || callee.isWaiting else {
            return fail(call, "refused", caller)
        }
        let id = callee.node.id
        if notAdmitted.contains(way) {
            return reply(.notAdmitted("code -403"), from: id, at: callee.now.wall, to: call, caller)
        }
        guard let answer = callee.answer(call.exchange) else {
            let outcome: PeerReply.Outcome =
                callee.isWaiting ? .failed("not ready") : .refused("no answer")
            return reply(outcome, from: id, at: callee.now.wall, to: call, caller)
        }
        replies.append(answer)
        // The answer may be lost on the way back.
        if cuts.contains("\(call.address)>\(address)") { return fail(call, "cut off", caller) }
        reply(.answered(answer), from: id, at: callee.now.wall, to: call, caller)
    }
}
