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
    /// So many bytes are compressed in the time that one byte of an instance is encoded.
    private static let gzipSpeed = 8
    static let outOfMemory = Outcome.refused(.overloaded, MemoryShortage.message)

    /// Used again for each response, so that a small one allocates nothing.
    private var body: ResponseBody
    /// What this turn has encoded, besides the responses below `freeBytes`.
    private var turnBytes = 0

    private let memory: MemoryBudget

    init(memory: MemoryBudget) {
        self.memory = memory
        body = ResponseBody(.small, in: memory)
    }

    /// `gzip`: whether the client accepts it.
    mutating func respond(to outcome: Outcome, with encoder: AnyEncoder, gzip: Bool = false)
        -> Result
    {
        let cache = outcome.cache
        let result = respond(to: outcome, with: encoder, cache, gzip: gzip)
        guard gzip, case .shared(let plain) = result, plain.body.count >= outcome.gzipBytesMin
        else {
            return result
        }
        if let response = cache?.gzipped(encoder) { return .shared(response) }
        guard spend(plain.body.gzipCost) else { return .tooLargeForTurn }
        return .shared(Self.gzip(plain, of: encoder, cache, in: memory))
    }

    /// False if the turn has no time left for so many bytes.
    private mutating func spend(_ cost: Int) -> Bool {
        if cost < Self.freeBytes { return true }
        if cost > Self.turnBytesMax - turnBytes { return false }
        turnBytes += cost
        return true
    }

    private mutating func respond(
        to outcome: Outcome, with encoder: AnyEncoder, _ cache: BodyCache?, gzip: Bool
    ) -> Result {
        if let response = cache?.response(encoder) { return .shared(response) }
        let cost = outcome.cost(with: encoder)
        guard spend(cost) else { return .tooLargeForTurn }
        if case .catalog = outcome { return respond(toCatalog: outcome, with: encoder) }
        body.reset(outcome.allowance(cost: cost))
        body.lists = cache?.lists
        do throws(MemoryShortage) {
            let head = try encoder.base.encode(outcome, into: &body)
            let isToCompress = gzip && body.bytes.count >= outcome.gzipBytesMin
            if cache == nil, body.isSmallAndPlain, !isToCompress { return .inBuffer(head) }
            return .shared(try body.finish(with: head, for: encoder, in: cache))
        } catch {
            body.reset(.small)
            return .outOfMemory
        }
    }

    /// The list that a small catalog is made from may have been large, or be in use.
    private func respond(toCatalog outcome: Outcome, with encoder: AnyEncoder) -> Result {
        do {
            let response = try Self.encode(
                outcome, with: encoder, gzip: false, in: memory, changedBytesMax: Self.turnBytesMax)
            return response.map(Result.shared) ?? .tooLargeForTurn
        } catch {
            return .outOfMemory
        }
    }

    /// The body of the last `Result.inBuffer`.
    var buffer: [UInt8] { body.bytes }

    mutating func turnEnded() { turnBytes = 0 }

    /// Encodes a response of any size. Callable from any thread.
    static func encode(
        _ outcome: Outcome, with encoder: AnyEncoder, gzip: Bool = false, in memory: MemoryBudget
    ) throws(MemoryShortage) -> Response {
        let response = try encode(
            outcome, with: encoder, gzip: gzip, in: memory, changedBytesMax: nil)
        guard let response else { preconditionFailure("a response without a limit is deferred") }
        return response
    }

    /// Nil if the response takes more work than instances of `changedBytesMax` would.
    static func encode(
        _ outcome: Outcome, with encoder: AnyEncoder, gzip: Bool, in memory: MemoryBudget,
        changedBytesMax: Int?
    ) throws(MemoryShortage) -> Response? {
        let cache = outcome.cache
        let plain: Response
        if let response = cache?.response(encoder) {
            plain = response
        } else {
            var body = ResponseBody(
                outcome.allowance(cost: outcome.cost(with: encoder)), in: memory,
                lists: cache?.lists, changedBytesMax: changedBytesMax)
            let head = try encoder.base.encode(outcome, into: &body)
            if body.isDeferred { return nil }
            plain = try body.finish(with: head, for: encoder, in: cache)
        }
        guard gzip, plain.body.count >= outcome.gzipBytesMin else { return plain }
        if let response = cache?.gzipped(encoder) { return response }
        if let changedBytesMax, plain.body.gzipCost / gzipSpeed > changedBytesMax { return nil }
        return Self.gzip(plain, of: encoder, cache, in: memory)
    }

    /// Where memory is exhausted, the client gets the bytes that exist already.
    private static func gzip(
        _ plain: Response, of encoder: AnyEncoder, _ cache: BodyCache?, in memory: MemoryBudget
    ) -> Response {
        if memory.isExhausted, plain.body.gzipCost > 0 { return plain }
        let response = plain.gzipped(in: memory)
        return cache?.insert(gzipped: response, for: encoder) ?? response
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

extension Outcome {
    /// A peer asks for gzip only from another zone, where bytes are dearer than time.
    fileprivate var gzipBytesMin: Int {
        if case .exchanged = self { 1_024 } else { Response.gzipBytesMin }
    }
}
