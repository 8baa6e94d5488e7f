import DiscoveryCore

/// Checks that every request is answered exactly once, and that no poll is held too long.
final class AnswerChecker: Checker {
    let name = "answers"
    /// One tick of the node's timers, and the time for polls that a step leaves to the next one.
    private static let slack = 50 * TimeSpan.millisecond
    /// Longer than any answer waits for other nodes.
    private static let writeWait = 15 * TimeSpan.second

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .answeredUnasked(let host, let id):
            return "\(host.name) answered request \(id.rawValue), which nobody waits for"
        case .answered(let host, _, let request, _):
            // A node that was paused at the deadline could not answer in time.
            return host.missedDeadline ? nil : late(request, host, world)
        case .ended: return leftOver(world)
        default: return nil
        }
    }

    private func late(_ request: PendingRequest, _ host: Host, _ world: World) -> String? {
        let held = host.clock.moment(at: world.now).monotonic - request.monotonic
        guard case .client(.poll(_, _, _, let hold)) = request.request,
            held > hold + AnswerChecker.slack
        else { return nil }
        return "\(host.name) held a poll for \(Trace.text(held)) s of \(Trace.text(hold)) s"
    }

    private func leftOver(_ world: World) -> String? {
        for id in world.pending.keys.sorted() {
            guard let request = world.pending[id] else { continue }
            let host = world.hosts[request.host]
            let age = host.clock.moment(at: world.now).monotonic - request.monotonic
            guard host.own != nil else { continue }
            let isPoll = if case .client(.poll) = request.request { true } else { false }
            let longest = isPoll ? world.options.pollHold : AnswerChecker.writeWait
            if age > longest + AnswerChecker.slack {
                return "\(host.name) never answered request \(id): \(request.request)"
            }
        }
        return nil
    }
}
