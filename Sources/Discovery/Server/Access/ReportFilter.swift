internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// Shows an encoder only the reports, or the parts of them, that a principal may see.
struct ReportFilter: ResponseEncoder {
    let encoder: AnyEncoder
    /// Nil: every app.
    private let readable: [AppPattern]?
    /// An operator sees all authors and all clients.
    private let isOperator: Bool
    private let writable: [AppPattern]
    /// Nil for `[others]`.
    private let name: String?
    /// See `Caller.isViewer`.
    private let isViewer: Bool

    init(encoder: AnyEncoder, for principal: Principals.Principal, isViewer: Bool = false) {
        self.isViewer = isViewer
        (self.encoder, readable) = (encoder, principal.readable)
        (isOperator, writable) = (principal.isOperator, principal.isOperator ? [] : principal.write)
        name = principal.isAnonymous ? nil : principal.name
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        var outcome = outcome
        switch outcome {
        case .feed(var page):
            page.events = page.events.compactMap { redact($0) }
            outcome = .feed(page)
        case .events(var report):
            // `why` shows the address to every reader of the app.
            report.events = report.events.compactMap { redact($0, keepsAddress: true) }
            outcome = .events(report)
        case .consumers(let report, let view): outcome = .consumers(limited(report), view)
        case .inspection(var inspection, let view):
            inspection.facts = limited(inspection.facts)
            inspection.viewer = Inspection.Viewer(
                envs: readable.map { Set($0.map(\.env)) }, seesAuthors: { seesAuthors(of: $0) },
                redact: { redact($0) })
            outcome = .inspection(inspection, view?.filter(inspection.facts.isReadable))
        default: break
        }
        return try encoder.base.encode(outcome, into: &body)
    }

    private func limited(_ facts: NodeFacts) -> NodeFacts {
        guard let readable else { return facts }
        var facts = facts
        facts.limit { readable.allowsReading($0) }
        facts.apps.apps.removeAll { !readable.allowsReading($0.app) }
        return facts
    }

    private func limited(_ report: ConsumerReport) -> ConsumerReport {
        var report = report
        report.isReadable = { mayRead($0) }
        if isOperator { return report }
        if isViewer {
            // A viewer sees which readable apps call each other, but hosts, addresses and
            // principals only among the consumers of the viewer's own apps.
            report.namesClients = report.query.direction == .consumers && mayWrite(report.query.app)
        } else {
            // A team sees its own reads, and the reads of its own apps.
            report.isVisible = { $0.client.principal == name || mayWrite($0.app) }
        }
        return report
    }

    /// A rule about many apps may concern any team, so all see it. A principal that may not write
    /// the app does not see the author.
    private func redact(_ event: Event, keepsAddress: Bool = false) -> Event? {
        let app = event.app
        if let app, !mayRead(app) { return nil }
        if seesAuthors(of: app) { return event }
        var event = event
        event.author = ClientIdentity(address: keepsAddress ? event.author.address : "")
        return event
    }

    /// `app`: nil for a rule about many apps. Every team may learn who has set such a rule, but the
    /// dashboard shows a viewer no operator.
    private func seesAuthors(of app: AppKey?) -> Bool {
        isOperator || app.map(mayWrite) ?? (!writable.isEmpty && !isViewer)
    }

    private func mayRead(_ app: AppKey) -> Bool { readable?.allowsReading(app) ?? true }

    private func mayWrite(_ app: AppKey) -> Bool {
        writable.contains { $0.matches(app.packed.span) }
    }
}
