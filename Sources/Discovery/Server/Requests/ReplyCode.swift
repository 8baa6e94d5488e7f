internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// The `code` of an answer as an index. Replies are counted by it, and it selects their head.
enum ReplyCode: UInt8, CaseIterable, Sendable {
    case ok, notModified, invalid, forbidden, notFound, conflict, protected, overloaded
    /// Code 0 too, but with other heads: both name the node, and an exchange is not JSON.
    case nodes, exchanged
    /// 404 and 405 of HTTP itself.
    case unknownRoute, wantsGet, wantsPost

    init(_ answer: Answer) {
        switch answer {
        case .nodes: self = .nodes
        case .exchanged: self = .exchanged
        case .done, .renewed, .senderIsOlder, .senderIsNewer, .unknownHost, .unknownWithData,
            .unknown, .pollUnknown, .fetched, .zoneUnknown, .fetchedMany, .fetchedAll, .balanced,
            .polled, .polledMany, .notModified, .drained, .drains, .events, .refused:
            self.init(code: answer.code)
        }
    }

    private init(code: Int) {
        switch code {
        case 0: self = .ok
        case -304: self = .notModified
        case -400: self = .invalid
        case -403: self = .forbidden
        case -404: self = .notFound
        case -409: self = .conflict
        case -500: self = .protected
        case -503: self = .overloaded
        default: preconditionFailure("an answer with the unknown code \(code)")
        }
    }

    /// The label `code` of a metric.
    var label: String {
        switch self {
        case .ok, .nodes, .exchanged: "0"
        case .notModified: "-304"
        case .invalid: "-400"
        case .forbidden: "-403"
        case .notFound: "-404"
        case .conflict: "-409"
        case .protected: "-500"
        case .overloaded: "-503"
        case .unknownRoute: "http-404"
        case .wantsGet, .wantsPost: "http-405"
        }
    }
}

/// The heads of all replies: built once, shared by all threads.
final class ReplyHeads: Sendable {
    private let heads: [ReplyHead]

    /// `node` is sent in answers to `/nodes` and exchanges. Other nodes see by it that this is no
    /// Go node.
    init(node: NodeID) { heads = ReplyCode.allCases.map { ReplyHeads.make($0, node) } }

    subscript(code: ReplyCode) -> ReplyHead { heads[Int(code.rawValue)] }

    /// Prometheus takes any response with status 200 for a list of targets.
    static func forPrometheus(_ code: ReplyCode) -> ReplyHead? {
        func head(_ status: Int, _ reason: String) -> ReplyHead {
            ReplyHead(
                status: status, reason: reason, contentType: "application/json; charset=utf-8",
                headers: [(name: "Kratos-Status-Code", value: code.label)])
        }
        return switch code {
        case .invalid: head(400, "Bad Request")
        case .forbidden: head(403, "Forbidden")
        case .protected, .overloaded: head(503, "Service Unavailable")
        case .ok, .notModified, .notFound, .conflict, .nodes, .exchanged, .unknownRoute, .wantsGet,
            .wantsPost:
            nil
        }
    }

    /// HTTP 200 whatever the outcome: kratos v2 takes any other status for a success.
    private static func make(_ code: ReplyCode, _ node: NodeID) -> ReplyHead {
        let trace = (name: "Kratos-Trace-Id", value: "")
        let status = (name: "Kratos-Status-Code", value: code.label)
        let node = (name: NodeHeader.name, value: NodeHeader.value(node))
        let versions = (name: VersionsHeader.name, value: VersionsHeader.value)
        let json = "application/json; charset=utf-8"
        switch code {
        case .unknownRoute:
            return ReplyHead(
                status: 404, reason: "Not Found", contentType: "text/plain", headers: [trace])
        case .wantsGet, .wantsPost:
            return ReplyHead(
                status: 405, reason: "Method Not Allowed", contentType: "text/plain",
                headers: [(name: "Allow", value: code == .wantsGet ? "GET" : "POST"), trace])
        case .invalid:
            // Like Go nodes, which send no `Kratos-Status-Code` if they cannot read the parameters.
            return ReplyHead(status: 200, reason: "OK", contentType: json, headers: [trace])
        case .nodes:
            return ReplyHead(
                status: 200, reason: "OK", contentType: json,
                headers: [status, trace, node, versions])
        case .exchanged:
            return ReplyHead(
                status: 200, reason: "OK", contentType: PeerRequestWriter.exchangeType,
                headers: [status, node, versions])
        case .ok, .notModified, .forbidden, .notFound, .conflict, .protected, .overloaded:
            return ReplyHead(
                status: 200, reason: "OK", contentType: json, headers: [status, trace])
        }
    }
}
