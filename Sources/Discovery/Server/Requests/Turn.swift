internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// A request that has met a limit. The loop of the request answers -503 and reports the limit,
/// because only that loop knows the client's address.
struct Overload: Sendable {
    let ticket: Ticket
    let sentence: String
}

/// One turn of a loop: requests for the node, and its replies. The loop fills, runs and empties it,
/// and uses it again in the next turn, so that it allocates nothing once it has grown.
struct Turn: Sendable {
    /// The loop that the turn belongs to. -1: none, so every reply is for another loop.
    let loop: Int
    var batch = Batch()
    /// The requests that want another shape of `instances` than the setting's.
    var shapes: [RequestID: InstancesShape] = [:]

    /// Replies for this loop, in the order they are to be written.
    var replies: [Reply] = []
    /// The bodies of those replies that are not shared.
    var bytes: [UInt8] = []
    /// The largest body that is kept in `bytes`. Answers about many applications may be larger, and
    /// a few hundred of them would be gigabytes.
    static let copiedBytesMax = 64 * 1024
    /// Bytes that this turn has written for answers that are not small.
    private var writtenCount = 0
    /// Writing so many takes some milliseconds, and all loops wait meanwhile.
    static let writtenCountMax = 128 * 1024
    /// Answers with fewer bytes are always written in their turn.
    private static let smallCount = 4 * 1024

    /// Replies for tickets of other loops, by loop: polls that were held there. Their bodies are
    /// shared.
    var foreign: [[Reply]]
    /// Answers that `LargeAnswers` writes.
    var large: [LargeAnswer] = []
    var overloads: [Overload] = []
    /// Requests to other nodes.
    var calls: [PeerCall] = []

    init(loop: Int, loopCount: Int) {
        self.loop = loop
        foreign = Array(repeating: [], count: loopCount)
    }

    struct Reply: Sendable {
        let ticket: Ticket
        let code: ReplyCode
        let body: Body
    }

    enum Body: Sendable {
        /// A range of `Turn.bytes`.
        case bytes(Range<Int>)
        case shared(SharedBody)
    }

    /// How many bytes of replies stay allocated for the next turn. A larger buffer is freed, so
    /// that one huge answer does not stay in memory.
    static let bytesKept = 1 << 20

    /// Whether an answer of this size may still be written in this turn. If not, `LargeAnswers`
    /// writes it.
    mutating func mayWrite(_ byteCount: Int) -> Bool {
        if byteCount < Turn.smallCount { return true }
        if byteCount > Turn.writtenCountMax - writtenCount { return false }
        writtenCount += byteCount
        return true
    }

    mutating func removeAll() {
        writtenCount = 0
        batch.removeAll()
        if bytes.capacity > Turn.bytesKept { bytes = [] }
        if !shapes.isEmpty { shapes.removeAll() }
        replies.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: true)
        if !large.isEmpty { large = [] }
        if !overloads.isEmpty { overloads = [] }
        if !calls.isEmpty { calls.removeAll(keepingCapacity: true) }
        for index in foreign.indices where !foreign[index].isEmpty { foreign[index] = [] }
    }
}
