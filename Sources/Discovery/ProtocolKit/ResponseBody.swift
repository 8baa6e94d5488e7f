package import DiscoveryCore
package import DiscoveryHTTP
package import DiscoveryWire

/// Thrown if there is no memory for another response.
package struct MemoryShortage: Error {
    package static let message = "this node has no memory left for a large answer: ask another node"

    fileprivate init() {}
}

/// The body that an encoder writes. It is collected piece by piece, so a large one takes no more
/// memory than its size, and is given up as soon as the memory is exhausted.
package struct ResponseBody {
    /// What a body may take of the node's memory.
    package enum Allowance: Sendable {
        /// What is left of the budget.
        case large
        /// The budget's reserve too, while the body has at most `smallBytesMax`.
        case small
        case unlimited

        func check(_ byteCount: Int, in memory: MemoryBudget) throws(MemoryShortage) {
            let isExhausted =
                switch self {
                case .unlimited: false
                case .small where byteCount <= smallBytesMax: memory.isReserveExhausted
                case .small, .large: memory.isExhausted
                }
            if isExhausted { throw MemoryShortage() }
        }
    }

    package static let smallBytesMax = 64 * 1024
    /// So few bytes at the end are no reason to give a body up.
    private static let negligibleBytes = 4 * 1024

    /// The end of the body. Append to it.
    package var bytes: [UInt8] = []
    private var pieces: [SharedBody.Piece] = []
    private var allowance: Allowance
    private let memory: MemoryBudget
    package var lists: ListCache?
    let changedBytesMax: Int?
    /// Whether the body is to be dropped, because a list would have passed `changedBytesMax`.
    package internal(set) var isDeferred = false
    /// The encoded bytes of the largest list that the body was made from.
    var listedBytes = 0

    /// `lists`: nil makes each list from nothing. `changedBytesMax`: the most memory of instances
    /// that a list may take in; with nil it also waits for a thread that has the list.
    package init(
        _ allowance: Allowance, in memory: MemoryBudget, lists: ListCache? = nil,
        changedBytesMax: Int? = nil
    ) {
        (self.allowance, self.memory) = (allowance, memory)
        (self.lists, self.changedBytesMax) = (lists, changedBytesMax)
    }

    /// Lets a writer append many bytes. It calls the function that it is given now and then.
    package mutating func stream(
        _ write: (inout [UInt8], ViewWriter.Spill<MemoryShortage>) throws(MemoryShortage) -> Void
    ) throws(MemoryShortage) {
        var end = exchange(&bytes, with: [])
        defer { bytes = end }
        try write(&end) { bytes throws(MemoryShortage) in
            try checkMemory(for: bytes.count)
            if !bytes.isEmpty { pieces.append(.init(bytes.span, in: memory)) }
            bytes.removeAll(keepingCapacity: true)
        }
    }

    /// Appends what `encode` writes, by reference. It is encoded once for each view.
    package mutating func append(
        _ fragment: FragmentKey, of view: AppView,
        encode: (inout ResponseBody) throws(MemoryShortage) -> Void
    ) throws(MemoryShortage) {
        endPiece()
        let cache = BodyCache.of(view.attachment)
        if let cached = cache?.fragment(fragment) { return pieces += cached }
        var body = ResponseBody(allowance, in: memory, lists: cache?.lists)
        try encode(&body)
        try body.checkMemory(for: body.bytes.count)
        let encoded = try body.finish().pieces
        pieces += cache?.insert(encoded, for: fragment) ?? encoded
    }

    /// Makes a small body one piece, because each piece costs every response that refers to it.
    package mutating func joinIfSmall() {
        let whole = SharedBody(pieces: pieces)
        if whole.count + bytes.count > Self.smallBytesMax / 2 { return }
        (pieces, bytes) = ([], whole.bytes + bytes)
    }

    // MARK: For lists

    /// Defers the body if encoding instances of so many bytes takes more than the gateway allows
    /// here; see `respond`. Returns whether the encoder may go on.
    package mutating func allows(work byteCount: Int) -> Bool {
        if byteCount > changedBytesMax ?? .max { isDeferred = true }
        return !isDeferred
    }

    var listMemory: ListMemory {
        ListMemory(
            budget: memory, allowance: allowance, cache: lists, freedSizeMax: changedBytesMax)
    }

    mutating func append(shared bodies: [SharedBody]) {
        endPiece()
        for body in bodies { pieces += body.pieces }
    }

    // MARK: For the gateway

    /// Whether all of the body is in `bytes`, and few enough to copy them to a socket.
    package var isSmallAndPlain: Bool { pieces.isEmpty && bytes.count <= Self.smallBytesMax }

    /// Returns the whole body, and leaves this one empty.
    package mutating func finish() throws(MemoryShortage) -> SharedBody {
        if bytes.count > Self.negligibleBytes { try checkMemory(for: bytes.count) }
        endPiece()
        return SharedBody(pieces: exchange(&pieces, with: []))
    }

    /// Begins another body in the memory of this one, unless that has grown large.
    package mutating func reset(_ allowance: Allowance) {
        (self.allowance, listedBytes) = (allowance, 0)
        if !pieces.isEmpty { pieces = [] }
        if bytes.capacity > 4 * Self.smallBytesMax { bytes = [] }
        bytes.removeAll(keepingCapacity: true)
    }

    private mutating func endPiece() {
        if bytes.isEmpty { return }
        pieces.append(.init(bytes.span, in: memory))
        bytes.removeAll(keepingCapacity: true)
    }

    private func checkMemory(for byteCount: Int) throws(MemoryShortage) {
        try allowance.check(byteCount, in: memory)
    }
}
