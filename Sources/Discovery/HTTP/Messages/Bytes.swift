internal import Glibc

/// Bytes that one instruction compares. Most lines of a head take two or three.
typealias Block = SIMD16<UInt8>

extension SIMDMask<SIMD16<Int8>> {
    /// The position of the first true value.
    @inline(__always)
    var firstLane: Int? {
        let bits = unsafe unsafeBitCast(self, to: UInt128.self).littleEndian
        return bits == 0 ? nil : bits.trailingZeroBitCount / 8
    }
}

extension Span<UInt8> {
    /// Whether the bytes in that range are this word.
    @inline(__always)
    func has(_ word: StaticString, at range: Range<Int>) -> Bool {
        range.count == word.utf8CodeUnitCount && begins(with: word, at: range, ignoring: 0)
    }

    /// Like `has`, but ignores case. There must be no control bytes in the range: CR
    /// would be taken for a `-`.
    @inline(__always)
    func hasAnyCase(_ word: StaticString, at range: Range<Int>) -> Bool {
        range.count == word.utf8CodeUnitCount && begins(with: word, at: range)
    }

    /// `bits` are the bits that do not count: by default the one that capitals lack.
    @inline(__always)
    func begins(with word: StaticString, at range: Range<Int>, ignoring bits: UInt8 = 0x20) -> Bool
    {
        let count = word.utf8CodeUnitCount
        if range.count < count { return false }
        let ignored = UInt64(bits) &* 0x0101_0101_0101_0101
        var done = 0
        while done &+ 8 <= count {
            let own = unsafe bytes.unsafeLoadUnaligned(
                fromByteOffset: range.lowerBound &+ done, as: UInt64.self)
            let letters = unsafe UnsafeRawPointer(word.utf8Start)
                .loadUnaligned(fromByteOffset: done, as: UInt64.self)
            if own | ignored != letters | ignored { return false }
            done &+= 8
        }
        for index in done..<count {
            let letter = unsafe word.utf8Start[index]
            if self[range.lowerBound + index] | bits != letter | bits { return false }
        }
        return true
    }

    /// The first byte from `start` on that is below `lowest`, or DEL; `count` if there is none.
    @inline(__always)
    func firstControl(from start: Int, below lowest: UInt8 = 0x20) -> Int {
        var index = start
        while let block = block(at: index) {
            let marks = (block .< Block(repeating: lowest)) .| (block .== Block(repeating: 0x7F))
            if let lane = marks.firstLane { return index &+ lane }
            index &+= 16
        }
        while index < count, self[index] >= lowest, self[index] != 0x7F { index &+= 1 }
        return index
    }

    /// The 16 bytes from `index` on; nil if there are fewer.
    @inline(__always)
    func block(at index: Int) -> Block? {
        guard index >= 0, index <= count &- 16 else { return nil }
        return unsafe bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: index, as: Block.self)
    }

    /// The first line feed in that range.
    @inline(__always)
    func lineFeed(in range: Range<Int>) -> Int? { firstIndex(of: 0x0A, in: range) }

    @inline(__always)
    func firstIndex(of byte: UInt8, in range: Range<Int>) -> Int? {
        unsafe withUnsafeBufferPointer { bytes in
            guard let start = bytes.baseAddress,
                let found = unsafe memchr(start + range.lowerBound, Int32(byte), range.count)
            else { return nil }
            return unsafe UnsafeRawPointer(found) - UnsafeRawPointer(start)
        }
    }
}

extension Array<UInt8> {
    init(copying bytes: Span<UInt8>) { self.init(capacity: bytes.count) { $0.write(bytes) } }

    mutating func append(_ bytes: Span<UInt8>) {
        unsafe bytes.withUnsafeBytes { unsafe append(contentsOf: $0) }
    }

    mutating func replace(_ range: PartialRangeUpTo<Int>, with bytes: Span<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer { unsafe replaceSubrange(range, with: $0) }
    }
}

extension OutputSpan<UInt8> {
    @inline(__always)
    mutating func write(_ bytes: Span<UInt8>) {
        precondition(bytes.count <= freeCapacity, "too little room was reserved")
        unsafe withUnsafeMutableBufferPointer { room, count in
            unsafe bytes.withUnsafeBufferPointer {
                guard let source = $0.baseAddress, let start = room.baseAddress else { return }
                unsafe (start + count).initialize(from: source, count: $0.count)
            }
            count &+= bytes.count
        }
    }

    @inline(__always)
    mutating func write(_ text: StaticString) {
        let bytes = unsafe UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
        unsafe write(bytes.span)
    }

    mutating func write(decimal number: Int) {
        if number >= 10 { write(decimal: number / 10) }
        append(UInt8(ascii: "0") + UInt8(number % 10))
    }
}

extension String {
    /// The system's text for an errno.
    init(errno code: Int32) { self = unsafe String(cString: strerror(code)) }

    /// The text that a C function has written.
    init(terminated text: [CChar]) {
        self.init(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
