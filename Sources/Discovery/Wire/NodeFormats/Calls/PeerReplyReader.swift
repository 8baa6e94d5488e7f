package import DiscoveryBilibiliNodes
package import DiscoveryCore

/// Reads the answers of other nodes: JSON as bilibili nodes write it, or a replication message.
/// Anything else becomes a sentence for the log.
package enum PeerReplyReader {
    /// What was asked, as far as that decides how the answer is read.
    package enum Question: CaseIterable, Sendable {
        case nodes, fetchAll, write, exchange

        package init(_ content: PeerRequest.Content) {
            switch content {
            case .nodes: self = .nodes
            case .fetchAll: self = .fetchAll
            case .write: self = .write
            case .exchange: self = .exchange
            }
        }
    }

    /// `now`: the wall time, nanoseconds, from which the age of the renewals in a fetch/all is
    /// counted. It is the other node's time, if that is known. `buckets`: into how many buckets the
    /// instances are sorted for a comparison.
    package static func read(
        _ question: Question, status: Int, contentType: Span<UInt8>?, body: Span<UInt8>,
        now: WallTime, buckets: Int = ClusterSettings().buckets, limits: WireLimits = WireLimits()
    ) -> PeerAnswer.Outcome {
        guard status == 200 else { return outcome(ofStatus: status) }
        do {
            switch question {
            case .nodes, .write: return try answer(body, limits)
            case .fetchAll: return try all(body, now, buckets, limits)
            case .exchange: return try exchanged(contentType, body, limits)
            }
        } catch {
            return .unable(error.message)
        }
    }

    /// The data of the route `status`; empty if the response is anything else.
    package static func status(in body: [UInt8]) -> API.Status {
        do {
            return try API.Status(json: JSONOutline(body, depth: 1)["data"]?.tree ?? .null)
        } catch {
            return API.Status()
        }
    }

    /// 400 and 413 mean that the request itself is refused. With any other status the node cannot
    /// answer now, or something else has answered.
    private static func outcome(ofStatus status: Int) -> PeerAnswer.Outcome {
        let sentence = "answered with HTTP status \(status)"
        return status == 400 || status == 413 ? .refused(sentence) : .unable(sentence)
    }

    private static func answer(
        _ body: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> PeerAnswer.Outcome {
        let answer = try decode(PeerJSON.Answer.self, body, limits.jsonBytesMax)
        if answer.code == Refusal.forbidden.code { return .notAdmitted(sentence(answer)) }
        return .answered(code: answer.code, answer.instance?.record(at: nil, limits))
    }

    private static func all(
        _ body: Span<UInt8>, _ now: WallTime, _ buckets: Int, _ limits: WireLimits
    ) throws(Rejection) -> PeerAnswer.Outcome {
        let answer = try decode(PeerJSON.All.self, body, limits.fetchAllBytesMax)
        guard answer.code == 0 else {
            return .answered(code: answer.code, nil)
        }
        guard let instances = answer.instances else { throw Rejection("the answer has no data") }
        var records: [Record] = []
        var skipped = 0
        for instance in instances {
            if let record = API.Instance(instance)?.record(at: now, limits) {
                records.append(record)
            } else {
                skipped += 1
            }
        }
        return .all(BilibiliHoldings(records, skipped: skipped, buckets: buckets))
    }

    /// Reads the answer to an exchange. A refusal is in JSON.
    private static func exchanged(
        _ contentType: Span<UInt8>?, _ body: Span<UInt8>, _ limits: WireLimits
    ) throws(Rejection) -> PeerAnswer.Outcome {
        if let contentType, BodyType.names(contentType, PeerRequestWriter.exchangeType) {
            return .exchanged(try ExchangeReader.reply(body, limits))
        }
        let answer = try decode(PeerJSON.Answer.self, body, limits.jsonBytesMax)
        let sentence = sentence(answer)
        return switch Refusal.allCases.first(where: { $0.code == answer.code }) {
        case .invalid: .refused(sentence)
        case .forbidden: .notAdmitted(sentence)
        // The node has too much to do for a long answer.
        case .overloaded, .stopping: .exchanged(.later)
        case .notReady, nil: .unable(sentence)
        }
    }

    private static func sentence(_ answer: PeerJSON.Answer) -> String {
        let (code, message) = (answer.code, answer.message)
        if message.isEmpty || message == "\(code)" { return "answered code \(code)" }
        let quoted = Message.quote(Array(message.utf8).span, bytesMax: 256)
        return "answered code \(code): \(quoted)"
    }

    private static func decode<Value: JSONReadable>(
        _ type: Value.Type, _ body: Span<UInt8>, _ bytesMax: Int
    ) throws(Rejection) -> Value {
        guard body.count <= bytesMax else {
            throw Rejection("the answer may have at most \(bytesMax) bytes, got \(body.count)")
        }
        return try type.read(body, "the answer", valuesMax: max(bytesMax / bytesPerValue, 1_000))
    }

    /// Real instances have some 18 bytes for each value. A text like `[0,0,0]` has two, and would
    /// take thirty times its size in memory.
    static let bytesPerValue = 16
}
