internal import Synchronization

/// gzip by reference: a piece is compressed once, for all bodies that share it.
extension SharedBody {
    /// Smaller pieces stand between the large ones, and are sent as they are.
    private static let deflatedBytesMin = 256
    private static let gzipHead = Piece(taking: [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 0xFF], in: nil)
    private static let lastBlock: [UInt8] = [3, 0]

    /// The bytes that `gzipped` would have to compress.
    package var gzipCost: Int {
        var cost = 0
        for piece in pieces
        where piece.count >= Self.deflatedBytesMin && piece.deflated.load() == nil {
            cost += piece.count
        }
        return cost
    }

    /// The body as one gzip member. Callable from any thread.
    package func gzipped(in memory: MemoryBudget?) -> SharedBody {
        var result = [Self.gzipHead]
        result.reserveCapacity(pieces.count + 2)
        var (checksum, deflater): (UInt32, Deflater?) = (0, nil)
        for piece in pieces {
            let deflated = piece.deflated.load() ?? Self.deflate(piece, with: &deflater, in: memory)
            checksum = deflated.checksum?.following(checksum) ?? checksum
            result.append(deflated)
        }
        var end = Self.lastBlock
        for number in [checksum, UInt32(truncatingIfNeeded: count)] {
            for byte in 0..<4 { end.append(UInt8(truncatingIfNeeded: number >> (8 * byte))) }
        }
        result.append(Piece(taking: end, in: memory))
        return SharedBody(pieces: result)
    }

    /// Two threads may compress the same piece: a loop must not wait for the other's lock.
    private static func deflate(
        _ piece: Piece, with deflater: inout Deflater?, in memory: MemoryBudget?
    ) -> Piece {
        let isSmall = piece.count < deflatedBytesMin
        if !isSmall { deflater = deflater ?? Deflater() }
        let blocks =
            (isSmall ? nil : deflater?.blocks(of: piece.bytes)) ?? Deflater.storedBlock(piece.bytes)
        return piece.deflated.storeIfNil(
            Piece(
                taking: Array(copying: blocks.span), checksum: Checksum(of: piece.bytes), in: memory
            ))
    }
}
