import DiscoveryCore

/// Reads query strings and urlencoded bodies.
///
/// The reader is tolerant, because brpc sends its bodies unescaped. `+` and `%20` are spaces, a bad
/// escape stays as it is, `;` does not separate pairs, and an error in one pair does not affect the
/// others. (bilibili nodes drop a pair with a bad escape or a `;`.)
struct FormReader {
    private let table = FieldTable()

    /// Appends the pairs of `text`. Those that are in `fields` already take precedence.
    func read(
        _ text: Span<UInt8>, into fields: inout Fields, limits: WireLimits
    ) throws(Rejection) {
        if text.isEmpty { return }
        let start = fields.pairs.count
        parse(
            text, &fields.bytes, &fields.pairs, &fields.pairCount, &fields.unknownName,
            limits.pairsMax)
        guard fields.pairCount <= limits.pairsMax else {
            throw Rejection("at most \(limits.pairsMax) parameters are allowed in a request")
        }
        fields.repairAndIndex(from: start)
    }

    /// Stops at the first pair beyond `pairsMax`.
    private func parse(
        _ text: Span<UInt8>, _ bytes: inout [UInt8], _ pairs: inout [Fields.Pair],
        _ pairCount: inout Int, _ unknownName: inout ShortName?, _ pairsMax: Int
    ) {
        let base = bytes.count
        // Decoding never makes the text longer.
        bytes.append(addingCapacity: text.count) { out in
            var index = 0
            while index < text.count {
                if text[index] == UInt8(ascii: "&") {
                    index &+= 1
                    continue
                }
                pairCount &+= 1
                if pairCount > pairsMax { return }
                let name = FormReader.name(in: text, at: &index)
                guard let field = table.find(name) else {
                    if unknownName == nil { unknownName = name }
                    FormReader.skipValue(in: text, at: &index)
                    continue
                }
                let start = out.count
                let isPrintable = FormReader.value(in: text, at: &index, to: &out)
                let range = ByteRange(start: base + start, count: out.count - start)
                pairs.append(Fields.Pair(name: field, value: range, isPrintable: isPrintable))
            }
        }
    }

    /// Reads a name up to its `=`, which is skipped, or up to the end of the pair.
    @inline(__always)
    private static func name(in text: Span<UInt8>, at index: inout Int) -> ShortName {
        if let block = block(in: text, at: index),
            let count = firstLane(special(in: block) .| (block .== Block(repeating: 0x3D))),
            text[index &+ count] == UInt8(ascii: "=")
        {
            index &+= count &+ 1
            return ShortName(first: count, of: unsafe unsafeBitCast(block, to: UInt128.self))
        }
        var name = ShortName()
        while index < text.count {
            let byte = text[index]
            if byte == UInt8(ascii: "&") { break }
            if byte == UInt8(ascii: "=") {
                index &+= 1
                break
            }
            name.append(unescape(byte, in: text, at: &index))
        }
        return name
    }

    private static func skipValue(in text: Span<UInt8>, at index: inout Int) {
        while index < text.count, text[index] != UInt8(ascii: "&") { index &+= 1 }
    }

    /// Reads a value up to the end of the pair. Returns whether all of it is printable ASCII.
    @inline(__always)
    private static func value(
        in text: Span<UInt8>, at index: inout Int, to out: inout OutputSpan<UInt8>
    ) -> Bool {
        var isPrintable = true
        while true {
            let end = plainEnd(in: text, from: index)
            if end > index { out.write(text.extracting(index..<end)) }
            index = end
            guard index < text.count, text[index] != UInt8(ascii: "&") else { return isPrintable }
            let decoded = unescape(text[index], in: text, at: &index)
            if decoded &- 0x20 >= 0x5F { isPrintable = false }
            out.append(decoded)
        }
    }

    /// The end of the bytes that need no decoding: printable ASCII above `%`, `&` and `+`.
    @inline(__always)
    private static func plainEnd(in text: Span<UInt8>, from start: Int) -> Int {
        var index = start
        while let block = block(in: text, at: index) {
            if let lane = firstLane(special(in: block)) { return index &+ lane }
            index &+= 16
        }
        while index < text.count, text[index] &- 0x2C < 0x53 { index &+= 1 }
        return index
    }

    /// Bytes that one instruction compares. Most names and values take one.
    private typealias Block = SIMD16<UInt8>

    @inline(__always)
    private static func block(in text: Span<UInt8>, at index: Int) -> Block? {
        guard index >= 0, index <= text.count &- 16 else { return nil }
        return unsafe text.bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: index, as: Block.self)
    }

    /// The bytes that end `plainEnd`.
    @inline(__always)
    private static func special(in block: Block) -> SIMDMask<SIMD16<Int8>> {
        (block &- Block(repeating: 0x2C)) .>= Block(repeating: 0x53)
    }

    @inline(__always)
    private static func firstLane(_ marks: SIMDMask<SIMD16<Int8>>) -> Int? {
        let bits = unsafe unsafeBitCast(marks, to: UInt128.self).littleEndian
        return bits == 0 ? nil : bits.trailingZeroBitCount / 8
    }

    /// Returns the byte that the escape at `index` stands for, or else `byte` itself, and moves
    /// `index` behind it.
    @inline(__always)
    private static func unescape(
        _ byte: UInt8, in text: Span<UInt8>, at index: inout Int
    ) -> UInt8 {
        index &+= 1
        if byte == UInt8(ascii: "+") { return UInt8(ascii: " ") }
        guard byte == UInt8(ascii: "%") else { return byte }
        return Percent.decoded(in: text, after: &index) ?? byte
    }
}

extension Percent {
    /// Decodes a path. A `%` without two digits stays as it is, and so does a `+`.
    package static func decoded(_ path: Span<UInt8>) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(path.count)
        var index = 0
        while index < path.count {
            let byte = path[index]
            index += 1
            bytes.append(
                byte == UInt8(ascii: "%") ? decoded(in: path, after: &index) ?? byte : byte)
        }
        return bytes
    }

    /// Returns the byte that the two digits at `index` stand for, and moves `index` behind them.
    /// Nil if they are not digits.
    static func decoded(in text: Span<UInt8>, after index: inout Int) -> UInt8? {
        guard index &+ 1 < text.count, let high = digit(text[index]),
            let low = digit(text[index &+ 1])
        else { return nil }
        index &+= 2
        return high &<< 4 | low
    }

    static func digit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): byte &- UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): byte &- UInt8(ascii: "a") &+ 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): byte &- UInt8(ascii: "A") &+ 10
        default: nil
        }
    }
}
