internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// Shows an encoder only the events and the consumers that a principal may see.
struct ReportFilter: ResponseEncoder {
    let encoder: AnyEncoder
    /// Nil: every app.
    private let readable: [AppPattern]?
    /// Nil: an operator, who sees all authors.
    private let writable: [AppPattern]?
    /// Nil for `[others]`.
    private let name: String?

    init(encoder: AnyEncoder, for principal: Principals.Principal) {
        (self.encoder, readable) = (encoder, principal.readable)
        writable = principal.isOperator ? nil : principal.write
        name = principal.isAnonymous ? nil : principal.name
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        var outcome = outcome
        switch outcome {
        case .feed(var page):
            page.events = shown(page.events) { _ in ClientIdentity() }
            outcome = .feed(page)
        case .events(var report):
            // `why` has shown the address to every reader of the app since release 1.0.
            report.events = shown(report.events) { ClientIdentity(address: $0.address) }
            outcome = .events(report)
        case .consumers(var report, let view):
            if let readable { report.isReadable = { readable.allowsReading($0) } }
            if let writable {
                report.isVisible = { [name] consumer in
                    consumer.client.principal == name
                        || writable.contains { $0.matches(consumer.app.packed) }
                }
            }
            outcome = .consumers(report, view)
        default: break
        }
        return try encoder.base.encode(outcome, into: &body)
    }

    /// A rule about many apps may concern any team, so all see it. `hiding`: what is left of an
    /// author for a principal that may not write the app.
    private func shown(_ events: [Event], hiding: (ClientIdentity) -> ClientIdentity) -> [Event] {
        events.compactMap { event in
            let app = event.app
            if let app, readable?.allowsReading(app) == false { return nil }
            guard let writable else { return event }
            if let app, writable.contains(where: { $0.matches(app.packed) }) { return event }
            var event = event
            event.author = hiding(event.author)
            return event
        }
    }
}
