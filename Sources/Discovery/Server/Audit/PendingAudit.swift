internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// The audit lines of one loop's requests, from their arrival until their outcome is known. A line
/// is written with the response, up to 2 s after the change, so a node that is killed in between
/// loses it.
final class PendingAudit {
    enum Ending {
        case finished(Outcome)
        /// The request was dropped after a stall, and has changed nothing.
        case abandoned
        /// The client left or the node stopped first. The write may have been carried out.
        case unknown

        fileprivate var fields: [String: String] {
            switch self {
            case .finished(let outcome):
                let code = ResponseFormat.plain.code(of: outcome)
                return code == 0 ? ["outcome": "done"] : ["outcome": "refused", "code": "\(code)"]
            case .abandoned: return ["outcome": "abandoned"]
            case .unknown: return ["outcome": "unknown"]
            }
        }
    }

    private let log: AuditLog
    private var lines: [Ticket: [AuditLine]] = [:]

    init(_ log: AuditLog) { self.log = log }

    deinit { for ticket in Array(lines.keys) { end(ticket, .unknown) } }

    var isEmpty: Bool { lines.isEmpty }

    func begin(_ operation: Operation, by caller: Caller, for ticket: Ticket) {
        if log.isOn { lines[ticket] = AuditLine.lines(of: operation, by: caller) }
    }

    /// Writes the lines of the request, if it has any. Only the first ending counts.
    func end(_ ticket: Ticket, _ ending: Ending) {
        for line in lines.removeValue(forKey: ticket) ?? [] {
            let fields = line.fields.merging(ending.fields) { $1 }
            log.note(line.message, fields, line.topic, from: line.source)
        }
    }
}
