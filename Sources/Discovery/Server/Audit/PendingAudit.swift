internal import DiscoveryHTTP

/// The audit lines of one loop's requests, from their arrival until their outcome is known.
final class PendingAudit {
    struct Line {
        let message: String
        let fields: [String: String]
        let topic: AuditLog.Topic
        let source: SourceAddress
    }

    enum Outcome {
        case responded(ReplyCode)
        /// The request was dropped after a stall, and has changed nothing.
        case abandoned
        /// The client left or the node stopped first. The write may have been carried out.
        case unknown

        fileprivate var fields: [String: String] {
            switch self {
            case .responded(.ok): ["outcome": "done"]
            case .responded(let code): ["outcome": "refused", "code": code.label]
            case .abandoned: ["outcome": "abandoned"]
            case .unknown: ["outcome": "unknown"]
            }
        }
    }

    private let log: AuditLog
    private var lines: [Ticket: [Line]] = [:]

    init(_ log: AuditLog) { self.log = log }

    deinit { for ticket in Array(lines.keys) { end(ticket, .unknown) } }

    var isEmpty: Bool { lines.isEmpty }

    func add(_ line: Line, for ticket: Ticket) {
        if log.isOn { lines[ticket, default: []].append(line) }
    }

    /// Writes the lines of the request, if it has any. Only the first outcome counts.
    func end(_ ticket: Ticket, _ outcome: Outcome) {
        for line in lines.removeValue(forKey: ticket) ?? [] {
            let fields = line.fields.merging(outcome.fields) { $1 }
            log.note(line.message, fields, line.topic, from: line.source)
        }
    }
}
