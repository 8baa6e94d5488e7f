internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit

/// Turns outcomes into responses, through the body cache and within the budgets. One for each loop.
struct Responder {
    enum Result {
        /// The body is in the responder's buffer until the next call.
        case inBuffer(ResponseHead)
        case shared(Response)
        case outOfMemory
        /// `LargeResponses` has to encode it.
        case tooLargeForTurn
    }

    /// Encoding so many bytes takes some milliseconds, and the loop's clients wait meanwhile.
    static let turnBytesMax = 128 * 1024
    /// Responses with fewer bytes are always encoded in their turn.
    private static let freeBytes = 4 * 1024
    static let outOfMemory = Outcome.refused(.overloaded, MemoryShortage.message)

    /// Used again for each response, so that a small one allocates nothing.
    private var body: ResponseBody
    /// What this turn has encoded, besides the responses below `freeBytes`.
    private var turnBytes = 0

    init(memory: MemoryBudget) { body = ResponseBody(.small, in: memory) }

    mutating func respond(to outcome: Outcome, with encoder: AnyEncoder) -> Result {
        let cache = outcome.cache
        if let response = cache?.response(encoder) { return .shared(response) }
        let cost = outcome.cost(with: encoder)
        if cost >= Self.freeBytes {
            if cost > Self.turnBytesMax - turnBytes { return .tooLargeForTurn }
            turnBytes += cost
        }
        body.reset(outcome.allowance(cost: cost))
        do throws(MemoryShortage) {
            let head = try encoder.base.encode(outcome, into: &body)
            if cache == nil, body.isSmallAndPlain { return .inBuffer(head) }
            return .shared(try body.finish(with: head, for: encoder, in: cache))
        } catch {
            body.reset(.small)
            return .outOfMemory
        }
    }

    func withBuffer(_ read: (Span<UInt8>) -> Void) { read(body.bytes.span) }

    mutating func turnEnded() { turnBytes = 0 }

    /// Encodes a response of any size. Callable from any thread.
    static func encode(_ outcome: Outcome, with encoder: AnyEncoder, in memory: MemoryBudget)
        throws(MemoryShortage) -> Response
    {
        let cache = outcome.cache
        if let response = cache?.response(encoder) { return response }
        var body = ResponseBody(outcome.allowance(cost: outcome.cost(with: encoder)), in: memory)
        let head = try encoder.base.encode(outcome, into: &body)
        return try body.finish(with: head, for: encoder, in: cache)
    }
}

extension ResponseBody {
    fileprivate mutating func finish(
        with head: ResponseHead, for encoder: AnyEncoder, in cache: BodyCache?
    )
        throws(MemoryShortage) -> Response
    {
        let response = Response(head, try finish())
        return cache?.insert(response, for: encoder) ?? response
    }
}
