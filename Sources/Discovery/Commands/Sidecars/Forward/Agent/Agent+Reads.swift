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
        switch kind {
        case .heartbeat:
            if !isOfNode(call.refusal, request) { response = Self.acknowledgement(of: request) }
        case .list(let key) where hasNews(for: call, kind):
            response = lists.serve(key, at: step.now)
        case .list where call.hold == nil: response = NodeAddresses.madeUpNodes(for: request)
        case .poll(let poll) where hasNews(for: call, kind):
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
            // At once: py-eureka-client can hang for good if it stops while a delta is under way.
            lists.hashSpoiler.noteRefusedDelta(at: step.now)
            response = call.refusal ?? .unavailable(nodes.cause, for: request)
        case .write, .other: break
        }
        if let response { step.respond(id, response, to: request) }
        return response != nil
    }

    func hasNews(for call: Call, _ kind: RequestKind) -> Bool {
        switch kind {
        case .poll(let poll): return poll.hasNews(in: lists)
        case .list(let key):
            guard let list = lists[key] else { return false }
            let index = call.request.consulIndex
            return index == 0 || list.version > index && !list.response.isNotFound
        default: return false
        }
    }

    /// Spring takes no index from the 404 of a key, so that is held and given whatever the index.
    private mutating func responseAtDeadline(
        to request: AgentRequest, _ kind: RequestKind, at now: Instant
    ) -> AgentResponse? {
        guard case .list(let key) = kind else { return .native(-304) }
        guard let list = lists[key], list.version == request.consulIndex || list.response.isNotFound
        else { return nil }
        return lists.serve(key, at: now)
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
