internal import DiscoveryCore
internal import DiscoveryWire

/// What a client gets in the place of a node's response. No client goes back to an older list than
/// it has, and a list that the agent has never seen is an error.
extension Agent {
    /// The nodes' default.
    private static let usualHold = 30 * TimeSpan.second
    /// A node also responds this long before the client's time is over.
    private static let holdMargin = 20 * TimeSpan.millisecond

    /// Responds, or holds the request. Returns false if the agent has nothing to offer.
    mutating func standIn(_ id: Int, _ call: Call, _ kind: RequestKind, in step: inout AgentStep)
        -> Bool
    {
        let request = call.request
        var response: AgentResponse?
        lists.cutPolledLists()
        lists.noteAsked(kind.keys, at: step.now)
        switch kind {
        case .heartbeat:
            // An acknowledgement would hide why a node refuses.
            if call.refusal?.source != .node { response = request.api.acknowledgement(of: request) }
        case .list(let read) where lists.age(of: read.key, at: step.now) >= read.ageLimit: break
        case .list(let read) where hasNews(for: kind):
            response = lists.serve(read.key, to: request, at: step.now)
        case .list where call.hold == nil: response = NodeAddresses.madeUpNodes(for: request)
        case .poll(let poll) where hasNews(for: kind):
            response = poll.response(from: lists, to: request, at: step.now)
        case .poll(let poll) where poll.isJoined && !poll.isKnown(to: lists): break
        case .list, .poll:
            // The node's refusal says more than the agent could.
            if call.refusal != nil, kind.keys.allSatisfy({ lists[$0] == nil }) { return false }
            if step.now < holdEnd(of: call) {
                var waiting = call
                waiting.dueAt = min(step.now + Self.patience, holdEnd(of: call))
                held[id] = waiting
                return true
            }
            response = responseAtDeadline(to: request, kind, at: step.now)
        case .delta:
            // After a proxy's 404 the client would read all apps, and get an older list.
            // At once: py-eureka-client can hang for good if it stops while a delta is under way.
            lists.hashSpoiler.noteRefusedDelta(at: step.now)
            if call.refusal?.source != .node { response = .unavailable(nodes.cause, for: request) }
        case .write, .update, .other: break
        }
        if let response { step.respond(id, response) }
        return response != nil
    }

    /// Whether `standIn` would respond or hold the request, if no node refuses it. A list that has
    /// not been cut yet counts as none, which costs the client only a wait.
    func canStandIn(for kind: RequestKind, _ call: Call) -> Bool {
        switch kind {
        case .heartbeat, .delta: true
        case .list(let read) where lists.age(of: read.key, at: call.began) >= read.ageLimit: false
        case .list: call.hold != nil || hasNews(for: kind) || call.request.route == .nodes
        case .poll(let poll): !poll.isJoined || poll.isKnown(to: lists)
        case .write, .update, .other: false
        }
    }

    func hasNews(for kind: RequestKind) -> Bool {
        switch kind {
        case .poll(let poll): return poll.hasNews(in: lists)
        case .list(let read):
            guard let list = lists[read.key] else { return false }
            return read.known == 0 || list.version > read.known && !list.response.isNotFound
        default: return false
        }
    }

    /// Whether the call is a plain read that the agent could serve. It does so if the call hangs
    /// although probes get through, as on a link that flaps or behind a load balancer.
    func isRemembered(_ call: Call) -> Bool {
        guard case .client(.list(let read)) = call.purpose, call.hold == nil else { return false }
        return read.ageLimit == .max && lists[read.key] != nil
    }

    /// Spring takes no index from the 404 of a key, so that is held and given whatever the index.
    private mutating func responseAtDeadline(
        to request: AgentRequest, _ kind: RequestKind, at now: Instant
    ) -> AgentResponse? {
        guard case .list(let read) = kind, request.route == nil else { return .native(.unchanged) }
        guard let list = lists[read.key], list.version == read.known || list.response.isNotFound
        else { return nil }
        return lists.serve(read.key, to: request, at: now)
    }

    func holdEnd(of call: Call) -> Instant {
        call.began + min((call.hold ?? .zero) - Self.holdMargin, Self.usualHold)
    }

    mutating func resumeHeld(_ id: Int, in step: inout AgentStep) {
        guard var call = held.removeValue(forKey: id) else { return }
        if nodes.isOutage || step.now >= holdEnd(of: call) {
            return giveUp(id, call, nodes.cause, in: &step)
        }
        (call.tried, call.refusal) = ([], nil)
        send(id, call, in: &step)
    }
}
