internal import DiscoveryHTTP

/// Lets the readers of one list share its bytes, although each has called a node. It also unpacks a
/// list once for all readers that take no gzip.
struct SentBodies {
    private struct Entry {
        /// Nil if the body is sent as it has come.
        let packed: SharedBody?
        var sent: SharedBody
    }

    /// A socket takes a smaller body at once.
    private static let bytesMin = 16 * 1024

    private let memory: MemoryBudget
    /// By the length of the body as it has come.
    private var entries: [Int: [Entry]] = [:]

    init(memory: MemoryBudget) { self.memory = memory }

    /// Nil if the gzip is broken, or the memory has run out.
    mutating func shared(_ body: SharedBody, unpacks: Bool) -> SharedBody? {
        if !unpacks, body.count < Self.bytesMin { return body }
        let known = entries[body.count]?.last {
            ($0.packed != nil) == unpacks && ($0.packed ?? $0.sent).hasSamePieces(as: body)
        }
        if let known { return known.sent }
        if memory.isTight { sweep() }
        var sent = body
        if unpacks {
            guard !memory.isExhausted,
                let bytes = CallReply.gunzip(body.bytes, bytesMax: AgentResponse.bytesMax)
            else { return nil }
            sent = SharedBody(taking: bytes, in: memory)
        }
        entries[body.count, default: []].append(Entry(packed: unpacks ? body : nil, sent: sent))
        return sent
    }

    /// Forgets the bodies that no connection is still sending.
    mutating func sweep() {
        for count in Array(entries.keys) {
            // The entries must have no copies, which would count as readers.
            var all = entries.removeValue(forKey: count) ?? []
            let used = all.indices.filter { !isKnownUniquelyReferenced(&all[$0].sent) }
            if !used.isEmpty { entries[count] = used.map { all[$0] } }
        }
    }
}
