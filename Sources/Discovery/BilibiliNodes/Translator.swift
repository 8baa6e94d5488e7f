package import DiscoveryCore

/// Carries out the calls that Core makes to other nodes. A node of this project is sent the message
/// as it is. A bilibili node is sent requests with the same meaning, and its answers are translated
/// back. So Core sends only one kind of message.
///
/// A pure state machine, like Core: calls and answers go in, requests and replies come out.
package struct Translator {
    package enum Output: Equatable, Sendable {
        case request(PeerRequest)
        case reply(call: UInt64, PeerReply)
    }

    private enum Kind {
        case unknown, own, bilibili
    }

    /// What is known of the node at one address.
    private struct KnownNode {
        var kind = Kind.unknown
        /// The process that answered last, if it is a node of this project.
        var node: NodeID?
        /// When everything was last fetched from the bilibili node, monotonic.
        var fetched: Instant?
        var nextFetch = Instant.min
        /// What the bilibili node held at that time; kept until the next comparison.
        var holdings: BilibiliHoldings?
        /// When `holdings` came, or a comparison last needed them.
        var holdingsUsed = Instant.min
        /// The value of `fetched` when `verifySoon` last brought a fetch forward.
        var lastEarlyFetchAfter = Instant.longAgo
    }

    /// A call of Core that has not been answered yet.
    private struct Job {
        enum Stage {
            /// Asks which kind of node answers at the address.
            case identifying
            case exchanging
            /// Asks a bilibili node whether it is reachable. If it is, Core is given this reply.
            case greeting(ExchangeReply)
            case fetching
            case delivering(BilibiliDelivery)
        }

        var call: PeerCall
        var stage: Stage
        /// Whether the call was begun again, because a node of another kind answered than before.
        /// That happens at most once per call.
        var isSecondAttempt = false
    }

    private let settings: BilibiliSettings
    private var random: SplitMix64
    private var nodes: [String: KnownNode] = [:]
    private var jobs: [UInt64: Job] = [:]
    /// Which call each request under way belongs to.
    private var calls: [UInt64: UInt64] = [:]
    private var lastRequest: UInt64 = 0
    private var outputs: [Output] = []

    /// How many addresses are remembered. Without a limit they would accumulate, because nodes come
    /// and go.
    private static let nodesMax = 1_024

    package init(_ settings: BilibiliSettings, seed: UInt64) {
        self.settings = settings
        random = SplitMix64(seed: seed)
    }

    package mutating func start(_ call: PeerCall, at now: Instant) -> [Output] {
        if nodes.count >= Translator.nodesMax, nodes[call.address] == nil { nodes = [:] }
        jobs[call.id] = Job(call: call, stage: .identifying)
        begin(call, at: now)
        return takeOutputs()
    }

    package mutating func answered(
        _ request: UInt64, _ answer: PeerAnswer, at now: Instant
    ) -> [Output] {
        guard let id = calls.removeValue(forKey: request), let job = jobs[id] else { return [] }
        if case .noAnswer(let reason) = answer.outcome {
            fail(job, reason, at: now)
        } else {
            proceed(job, request, answer, at: now)
        }
        return takeOutputs()
    }

    private mutating func takeOutputs() -> [Output] {
        defer { outputs.removeAll(keepingCapacity: true) }
        return outputs
    }

    // MARK: Steps

    private mutating func begin(_ call: PeerCall, at now: Instant) {
        switch nodes[call.address]?.kind ?? .unknown {
        case .unknown: send(.nodes, for: call, .identifying, settings.callTimeout)
        case .own: send(.exchange(call.exchange), for: call, .exchanging, call.timeout)
        case .bilibili: translate(call, at: now)
        }
    }

    private mutating func translate(_ call: PeerCall, at now: Instant) {
        let node = nodes[call.address] ?? KnownNode()
        switch call.exchange {
        case .changes(let changes):
            let delivery = BilibiliDelivery(changes, settings, at: now)
            if delivery.isOver {
                let greeting = Job.Stage.greeting(.changes(ChangesReply()))
                return send(.nodes, for: call, greeting, settings.callTimeout)
            }
            deliver(delivery, for: call, at: now)
        case .compare where node.nextFetch <= now:
            send(.fetchAll, for: call, .fetching, settings.fetchAllTimeout)
        case .compare:
            // The last comparison, which needed them, is over.
            nodes[call.address]?.holdings = nil
            send(.nodes, for: call, .greeting(.later), settings.callTimeout)
        case .entries(let entries):
            nodes[call.address]?.holdingsUsed = now
            let differences = node.holdings?.differences(
                from: entries, recordsMax: settings.recordsMax)
            if differences?.wanted.isEmpty == false { verifySoon(call.address) }
            let reply = differences.map { ExchangeReply.entries($0) } ?? .later
            finish(call, PeerReply(outcome: .answered(reply)))
        case .checkRequests, .zoneResults:
            send(.nodes, for: call, .greeting(.later), settings.callTimeout)
        // A bilibili node remembers nothing.
        case .events: finish(call, PeerReply(outcome: .answered(.events([]))))
        case .eventSync, .consumers: finish(call, PeerReply(outcome: .answered(.later)))
        }
    }

    /// Brings the next comparison forward, because the bilibili node lacks something and is being
    /// told of it. The comparison is to show that nothing differs any more. This happens at most
    /// once per `fetchAllInterval`, because some differences may never go away.
    private mutating func verifySoon(_ address: String) {
        guard let fetched = nodes[address]?.fetched,
            let lastEarlyFetchAfter = nodes[address]?.lastEarlyFetchAfter,
            fetched >= lastEarlyFetchAfter.addingSaturated(settings.fetchAllInterval)
        else { return }
        nodes[address]?.lastEarlyFetchAfter = fetched
        nodes[address]?.nextFetch = fetched.addingSaturated(settings.fetchAllPause)
    }

    private mutating func proceed(
        _ job: Job, _ request: UInt64, _ answer: PeerAnswer, at now: Instant
    ) {
        let call = job.call
        let isOwn = answer.node != nil
        switch job.stage {
        case .identifying:
            guard case .answered(code: 0, _) = answer.outcome else {
                let reason =
                    "the address does not answer as a registry node, or the node is not ready yet"
                return fail(job, reason, at: now)
            }
            nodes[call.address, default: KnownNode()].kind = isOwn ? .own : .bilibili
            nodes[call.address]?.node = answer.node
            begin(call, at: now)
        case .exchanging where isOwn:
            nodes[call.address]?.node = answer.node
            finish(call, reply(answer))
        case .exchanging where Translator.isRefusal(answer.outcome):
            if case .refused = answer.outcome, call.isCompressed {
                // The message may expand beyond the limit, or a proxy may take no compressed body.
                var plain = call
                plain.isCompressed = false
                jobs[call.id]?.call = plain
                return begin(plain, at: now)
            }
            var answer = answer
            answer.node = nodes[call.address]?.node
            finish(call, reply(answer))
        case .greeting where isOwn, .exchanging: identifyAgain(job, at: now)
        case .greeting(let reply):
            if case .answered = answer.outcome {
                finish(call, PeerReply(wall: answer.wall, outcome: .answered(reply)))
            } else {
                fail(job, "the answer is not that of a registry node", at: now)
            }
        case .fetching: fetched(answer, job, at: now)
        case .delivering(var delivery):
            switch answer.outcome {
            case .answered(let code, let record): delivery.answered(request, code: code, record)
            default: delivery.answered(request, code: nil, nil)
            }
            deliver(delivery, for: call, wall: answer.wall, at: now)
        }
    }

    /// Whether a node of this project refuses the message. Such an answer does not carry a
    /// `NodeID`.
    private static func isRefusal(_ outcome: PeerAnswer.Outcome) -> Bool {
        switch outcome {
        case .refused, .notAdmitted, .exchanged: true
        case .noAnswer, .unable, .answered, .all: false
        }
    }

    private mutating func fetched(_ answer: PeerAnswer, _ job: Job, at now: Instant) {
        let call = job.call
        guard case .all(let holdings) = answer.outcome else {
            // The bilibili node has just started, and does not tell what it holds yet.
            nodes[call.address]?.nextFetch = now.addingSaturated(settings.fetchAllPause)
            return finish(call, PeerReply(wall: answer.wall, outcome: .answered(.later)))
        }
        nodes[call.address]?.holdings = holdings
        nodes[call.address]?.holdingsUsed = now
        nodes[call.address]?.fetched = now
        dropOldHoldings(at: now)
        nodes[call.address]?.nextFetch = now.addingSaturated(
            random.jittered(settings.fetchAllInterval, downTo: 80))
        finish(
            call,
            PeerReply(
                wall: answer.wall, outcome: .answered(.digests(holdings.digests, isComplete: true)))
        )
    }

    /// What a bilibili node holds may take an eighth of the memory. A node that has left begins no
    /// other comparison, which would free it.
    private mutating func dropOldHoldings(at now: Instant) {
        let held = nodes.filter { $0.value.holdings != nil }
            .sorted { ($0.value.holdingsUsed, $0.key) > ($1.value.holdingsUsed, $1.key) }
        for (place, node) in held.enumerated()
        where place >= Translator.holdingsMax
            || node.value.holdingsUsed < now - settings.fetchAllPause
        {
            nodes[node.key]?.holdings = nil
        }
    }

    private static let holdingsMax = 4

    /// Sends the next writes, or answers the call if all have been answered. `wall`: the time of
    /// the bilibili node, if it has just told it.
    private mutating func deliver(
        _ delivery: BilibiliDelivery, for call: PeerCall, wall: WallTime? = nil, at now: Instant
    ) {
        var delivery = delivery
        while delivery.underWayCount < settings.writesMax {
            guard let write = delivery.write(sentAs: lastRequest + 1, at: now) else { break }
            request(.write(write), for: call, settings.callTimeout)
        }
        jobs[call.id]?.stage = .delivering(delivery)
        if delivery.isOver {
            let reply = ExchangeReply.changes(delivery.reply)
            finish(call, PeerReply(wall: wall, outcome: .answered(reply)))
        }
    }

    /// Begins the call again, because a node of another kind answers at the address than before.
    private mutating func identifyAgain(_ job: Job, at now: Instant) {
        nodes[job.call.address] = nil
        if job.isSecondAttempt {
            return fail(job, "two different kinds of nodes answer at this address", at: now)
        }
        jobs[job.call.id]?.isSecondAttempt = true
        begin(job.call, at: now)
    }

    // MARK: Outputs

    private mutating func send(
        _ content: PeerRequest.Content, for call: PeerCall, _ stage: Job.Stage, _ timeout: TimeSpan
    ) {
        jobs[call.id]?.stage = stage
        request(content, for: call, timeout)
    }

    private mutating func request(
        _ content: PeerRequest.Content, for call: PeerCall, _ timeout: TimeSpan
    ) {
        lastRequest += 1
        calls[lastRequest] = call.id
        var request = PeerRequest(
            id: lastRequest, address: call.address, content: content, timeout: timeout)
        if case .exchange = content { request.isCompressed = call.isCompressed }
        outputs.append(.request(request))
    }

    private mutating func fail(_ job: Job, _ reason: String, at now: Instant) {
        let address = job.call.address
        if case .fetching = job.stage {
            // Perhaps the answer was only too large. So the node is asked whether it is reachable.
            nodes[address]?.nextFetch = now.addingSaturated(settings.fetchAllPause)
            return send(.nodes, for: job.call, .greeting(.later), settings.callTimeout)
        }
        // The next fetch comes sooner, so that what the bilibili node missed is found once it is
        // back.
        if let fetched = nodes[address]?.fetched {
            let soonest = fetched.addingSaturated(settings.fetchAllPause)
            let planned = nodes[address]?.nextFetch ?? soonest
            nodes[address]?.nextFetch = min(planned, soonest)
        }
        finish(job.call, PeerReply(outcome: .failed(reason)))
    }

    private mutating func finish(_ call: PeerCall, _ reply: PeerReply) {
        jobs[call.id] = nil
        outputs.append(.reply(call: call.id, reply))
    }

    private func reply(_ answer: PeerAnswer) -> PeerReply {
        let outcome: PeerReply.Outcome =
            switch answer.outcome {
            case .exchanged(let reply): .answered(reply)
            case .refused(let reason): .refused(reason)
            case .notAdmitted(let reason): .notAdmitted(reason)
            case .noAnswer(let reason), .unable(let reason): .failed(reason)
            case .answered, .all: .failed("the answer does not fit the question")
            }
        return PeerReply(node: answer.node, wall: answer.wall, outcome: outcome)
    }
}
