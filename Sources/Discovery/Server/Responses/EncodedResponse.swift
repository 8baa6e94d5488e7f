internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit

/// A response, with what is needed to replace it by a later version.
final class EncodedResponse: Sendable {
    let response: Response
    let subject: ResponseSubject
    /// Nil unless the response has lists or a catalog.
    let flow: Flow?
    /// Keeps alive the views that `subject` names by their identity.
    let lists: [AppView]
    /// The `SharedView.number`, or 0. The view itself is too large to be freed on a loop.
    private let number: Int

    init(
        _ response: Response, to outcome: Outcome, with encoder: AnyEncoder, gzip: Bool,
        for ticket: Ticket
    ) {
        var rest = outcome
        let view = SharedView(takingFrom: &rest)
        self.response = response
        subject = ResponseSubject(rest, view?.scope, encoder, gzip: gzip, ticket)
        flow = outcome.flow(of: response.body)
        lists = outcome.lists
        number = view?.number ?? 0
    }

    /// `other` has the same subject.
    func isEarlier(than other: EncodedResponse) -> Bool {
        number < other.number || zip(lists, other.lists).contains { $0.isEarlier(than: $1) }
    }
}

extension Outcome {
    var lists: [AppView] { if case .apps(let views, _) = self { views } else { [] } }

    /// A response with several lists counts for its largest app. Nil: it counts for its client.
    func flow(of body: SharedBody) -> Flow? {
        switch self {
        case .apps(let views, _):
            let largest = views.max { $0.byteCount < $1.byteCount }
            return largest.map { Flow(topic: $0.app.hashValue, byteCount: body.count) }
        case .catalog, .everything: return Flow(topic: 0, byteCount: body.count)
        default: return nil
        }
    }
}
