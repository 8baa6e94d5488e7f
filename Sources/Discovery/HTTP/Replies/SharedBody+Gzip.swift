internal import Synchronization

/// gzip by reference: a piece is compressed once, for all bodies that share it.
extension SharedBody {
    struct Deflated {
        let piece: Piece
        /// The CRC-32 of the bytes before compression.
        let checksum: UInt32
    }

    /// Smaller pieces stand between the shared ones, and are sent as they are.
    private static let deflatedBytesMin = 256
    private static let gzipHead: [UInt8] = [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 0xFF]
    private static let lastBlock: [UInt8] = [3, 0]

    /// The bytes that `gzipped` would have to compress.
    package var gzipCost: Int {
        pieces.reduce(0) { sum, piece in
            let isDone =
                piece.bytes.count < Self.deflatedBytesMin || piece.deflated.withLock { $0 != nil }
            return isDone ? sum : sum + piece.bytes.count
        }
    }

    /// The body as one gzip member. Callable from any thread.
    package func gzipped(in memory: MemoryBudget?) -> SharedBody {
        var (result, between) = ([Piece](), Self.gzipHead)
        var (checksum, deflater): (UInt32, Deflater?) = (0, nil)
        for piece in pieces {
            let own: UInt32
            if piece.bytes.count < Self.deflatedBytesMin {
                between += Deflater.storedBlock(piece.bytes)
                own = Deflater.checksum(piece.bytes)
            } else {
                let deflated = Self.deflate(piece, with: &deflater, in: memory)
                if !between.isEmpty { result.append(Piece(between.span, in: memory)) }
                result.append(deflated.piece)
                (between, own) = ([], deflated.checksum)
            }
            checksum = Deflater.checksum(checksum, then: own, count: piece.bytes.count)
        }
        between += Self.lastBlock
        for number in [checksum, UInt32(truncatingIfNeeded: count)] {
            between += (0..<4).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
        }
        return SharedBody(pieces: result + [Piece(between.span, in: memory)])
    }

    /// Two threads may compress the same piece: a loop must not wait for the other's lock.
    private static func deflate(
        _ piece: Piece, with deflater: inout Deflater?, in memory: MemoryBudget?
    ) -> Deflated {
        if let known = piece.deflated.withLock({ $0 }) { return known }
        let worker = deflater ?? Deflater()
        deflater = worker
        let blocks = worker.blocks(of: piece.bytes)
        let deflated = Deflated(
            piece: Piece(blocks.span, in: memory), checksum: Deflater.checksum(piece.bytes))
        piece.deflated.withLock { $0 = deflated }
        return deflated
    }
}
