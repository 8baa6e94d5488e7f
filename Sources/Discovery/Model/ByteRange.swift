/// A place inside a byte array: in `Batch.bytes`, a packed key or a packed content.
@usableFromInline
package struct ByteRange: Equatable, Sendable {
    @usableFromInline package var start: UInt32
    @usableFromInline package var count: UInt32

    @inlinable package init(start: Int, count: Int) {
        self.start = UInt32(truncatingIfNeeded: start)
        self.count = UInt32(truncatingIfNeeded: count)
    }

    @inlinable package static var empty: ByteRange { ByteRange(start: 0, count: 0) }

    @inlinable package var isEmpty: Bool { count == 0 }
    @inlinable package var range: Range<Int> { Int(start)..<Int(start) + Int(count) }
}

extension Span<UInt8> {
    @inlinable package func holdsSame(as other: Span<UInt8>) -> Bool {
        if count != other.count { return false }
        // Without a branch per byte, so that the loop is vectorized.
        var difference: UInt8 = 0
        for index in 0..<count { difference |= self[index] ^ other[index] }
        return difference == 0
    }

    /// How many bytes at the start are the same in both.
    private func sharedCount(with other: Span<UInt8>) -> Int {
        let end = Swift.min(count, other.count)
        var index = 0
        while index < end, self[index] == other[index] { index += 1 }
        return index
    }

    package var copied: [UInt8] {
        if isEmpty { return [] }
        // `Array(capacity:)` is not specialized, and looks up its type at each call.
        var copy: [UInt8] = []
        copy.append(addingCapacity: count) { bytes in
            for index in 0..<count { bytes.append(self[index]) }
        }
        return copy
    }

    /// The bytes as UTF-8, with U+FFFD for invalid ones.
    package var decoded: String {
        do {
            return String(copying: try UTF8Span(validating: self))
        } catch {
            return String(decoding: copied, as: UTF8.self)
        }
    }

    package func has(_ character: Unicode.Scalar) -> Bool {
        indices.contains { self[$0] == UInt8(ascii: character) }
    }

    /// Whether these bytes sort before the others. Of `ab` and `abc`, `ab` is first.
    package func precedes(_ other: Span<UInt8>) -> Bool {
        let shared = sharedCount(with: other)
        return shared < other.count && (shared == count || self[shared] < other[shared])
    }
}

extension Array<UInt8> {
    /// The bytes in an allocation of their own size. For all that outlives a reused buffer:
    /// `Array(buffer[range])` keeps the whole buffer if the range happens to cover its contents.
    package func copy(_ place: ByteRange) -> [UInt8] { span.extracting(place.range).copied }

    @inlinable package func holdsSame(as other: Span<UInt8>) -> Bool { span.holdsSame(as: other) }

    /// Like `lexicographicallyPrecedes`, without its generic overhead.
    package func precedes(_ other: [UInt8]) -> Bool { span.precedes(other.span) }
}
