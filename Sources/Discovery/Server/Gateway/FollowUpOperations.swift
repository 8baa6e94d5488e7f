internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// The further operations of a request that takes several. All were authorized with the first.
final class FollowUpOperations {
    private enum Kind {
        /// Indirect, so that the many held queries stay small.
        indirect case writes(ArraySlice<Write>, author: ClientIdentity, Channel)
        case blocking(Watched, any BlockingQuery, isCompressed: Bool)
    }

    private var kind: Kind
    private var wait: (latest: Int64, hold: TimeSpan) = (0, .zero)
    private var ending: Outcome?

    init(writes: ArraySlice<Write>, ending: Outcome?, author: ClientIdentity, channel: Channel) {
        self.ending = ending
        kind = .writes(writes, author: author, channel)
    }

    init(watching watched: Watched, _ query: any BlockingQuery, isCompressed: Bool) {
        kind = .blocking(watched, query, isCompressed: isCompressed)
    }

    /// The outcome to encode in place of that of the last operation.
    func replacing(_ outcome: Outcome) -> Outcome {
        if case .refused = outcome { return outcome }
        guard case .writes(let rest, _, _) = kind, rest.isEmpty else { return outcome }
        return ending ?? outcome
    }

    /// Returns the head to respond with, or nil if `operation` is to follow.
    func end(after head: ResponseHead, waited: TimeSpan) -> ResponseHead? {
        switch kind {
        case .writes(let rest, _, _): return rest.isEmpty || head.code != .outcome(0) ? head : nil
        case .blocking(let watched, var query, let isCompressed):
            defer { kind = .blocking(watched, query, isCompressed: isCompressed) }
            switch query.next(after: head, waited: waited) {
            case .respond(let other): return other.map(head.replaced) ?? head
            case .wait(let latest, let hold):
                wait = (latest, hold)
                return nil
            }
        }
    }

    func operation(in batch: inout Batch) -> Operation {
        switch kind {
        case .writes(var rest, let author, let channel):
            var operation = rest.removeFirst().operation(in: &batch)
            kind = .writes(rest, author: author, channel)
            operation.attribute(to: author)
            operation.attach(channel)
            return operation
        case .blocking(let watched, _, let isCompressed):
            var query = watched.query(latest: wait.latest, hold: wait.hold, in: &batch)
            if isCompressed { query.wait?.options.insert(.isCompressed) }
            return .query(query)
        }
    }
}
