import DiscoveryCore

/// The decoded parameters of one request. Those of the body come before those of the query, because
/// the first value of a name counts.
///
/// `FormReader` and `JSONReader` fill the fields. They are used again for the next request, so that
/// a request of the usual size allocates nothing. Noncopyable, because the compiler would copy the
/// fields for many a call.
struct Fields: ~Copyable {
    struct Pair {
        var name: FieldName
        var value: ByteRange
        /// Whether `value` is known to be printable ASCII.
        var isPrintable: Bool
    }

    /// All values, one after the other, as valid UTF-8. Every `ByteRange` of a value refers to this
    /// array.
    var bytes: [UInt8] = []
    /// Only parameters with a known name.
    var pairs: [Pair] = []
    /// How many parameters query and body have together, unknown ones included.
    var pairCount = 0
    /// The first parameter that no route knows.
    var unknownName: ShortName?
    /// The first value of each name that is not empty, by `FieldName.index`.
    private var firsts = [ByteRange](repeating: .empty, count: FieldName.count)
    /// Whether all pairs are, so that no value has to be searched for control characters.
    private var isPrintable = true

    /// How many bytes are kept between requests. A larger array is freed, so that one huge request
    /// does not stay in memory.
    private static let bytesKept = 1 << 18

    mutating func removeAll() {
        if bytes.capacity > Fields.bytesKept { bytes = [] }
        bytes.removeAll(keepingCapacity: true)
        pairs.removeAll(keepingCapacity: true)
        (pairCount, unknownName, isPrintable) = (0, nil, true)
        for index in firsts.indices { firsts[index] = .empty }
    }

    /// Makes the values of the pairs from `start` on valid UTF-8, and finds the first value of each
    /// name.
    mutating func repairAndIndex(from start: Int) {
        for index in start..<pairs.count {
            if !pairs[index].isPrintable {
                isPrintable = false
                repair(index)
            }
            let field = pairs[index].name.index
            if firsts[field].isEmpty { firsts[field] = pairs[index].value }
        }
    }

    mutating func append(_ name: FieldName, _ value: [UInt8]) {
        let start = bytes.count
        bytes += value
        let range = ByteRange(start: start, count: bytes.count - start)
        pairs.append(Pair(name: name, value: range, isPrintable: false))
    }

    /// The first value that is not empty, or an empty range.
    @inline(__always)
    func first(_ name: FieldName) -> ByteRange { firsts[name.index] }

    private mutating func repair(_ index: Int) {
        let range = pairs[index].value.range
        guard let repaired = bytes.span.extracting(range).repairedUTF8 else { return }
        pairs[index].value = ByteRange(start: bytes.count, count: repaired.count)
        bytes.append(contentsOf: repaired)
    }
}

extension Fields {
    /// Whether the value is one that Go parses as true. Any other value is false, without an error.
    func flag(_ name: FieldName) -> Bool {
        let value = bytes.span.extracting(first(name).range)
        return !value.isEmpty && Self.wordsForTrue.contains { value.holds($0) }
    }

    private static let wordsForTrue = ["1", "t", "T", "true", "True", "TRUE"]

    /// The sender of a write. `replication=true` means a node of this zone. Otherwise
    /// `from_zone=true` means a node of another zone.
    var sender: Sender {
        if flag(.replication) { return .ownZone }
        return flag(.fromZone) ? .otherZone : .client
    }

    /// Whether the request has a parameter that only `register` and `edit` take.
    var hasDeclarations: Bool {
        !(first(.weight).isEmpty && first(.lease).isEmpty && first(.check).isEmpty)
    }

    /// The value as a whole number; 0 if it is missing.
    func number(_ name: FieldName) throws(Rejection) -> Int64 {
        try number(name, at: first(name))
    }

    func number(_ name: FieldName, at range: ByteRange) throws(Rejection) -> Int64 {
        let text = bytes.span.extracting(range.range)
        switch WholeNumber.read(text) {
        case .value(let value): return value
        case .malformed:
            throw Rejection("\(name.text) must be a whole number, got \(Message.quote(text))")
        case .outOfRange:
            throw Rejection("\(name.text) is out of range, got \(Message.quote(text))")
        }
    }

    /// The version that another node gives a write; 0 if there is none. A negative one counts as
    /// none.
    func version(_ name: FieldName) throws(Rejection) -> RecordVersion {
        RecordVersion(max(0, try number(name)))
    }

    /// A field of a key. Throws if it is missing.
    func required(_ name: FieldName, _ limits: WireLimits) throws(Rejection) -> ByteRange {
        let range = first(name)
        if range.isEmpty { throw Rejection(name.missing) }
        try check(name, range, bytesMax: limits.keyBytesMax)
        return range
    }

    /// A field of a key. Empty if it is missing.
    func optional(_ name: FieldName, _ limits: WireLimits) throws(Rejection) -> ByteRange {
        let range = first(name)
        try check(name, range, bytesMax: limits.keyBytesMax)
        return range
    }

    /// Names go to logs, file names and header lines, so control characters are kept out.
    func check(_ name: FieldName, _ range: ByteRange, bytesMax: Int) throws(Rejection) {
        try checkLength(name, range, bytesMax: bytesMax)
        if isPrintable { return }
        let value = bytes.span.extracting(range.range)
        for index in 0..<value.count where value[index] < 0x20 || value[index] == 0x7F {
            throw Rejection("\(name.text) must not contain control characters")
        }
    }

    func checkLength(_ name: FieldName, _ range: ByteRange, bytesMax: Int) throws(Rejection) {
        guard range.count <= bytesMax else {
            throw Rejection("\(name.text) may have at most \(bytesMax) bytes, got \(range.count)")
        }
    }

    /// Puts the items of each JSON array among these values in the place of that array.
    mutating func expandArrays(of name: FieldName) throws(Rejection) {
        func isArray(_ pair: Pair, in bytes: Span<UInt8>) -> Bool {
            pair.name == name && QueryText.isArray(bytes.extracting(pair.value.range))
        }
        guard pairs.indices.contains(where: { isArray(pairs[$0], in: bytes.span) }) else { return }
        for pair in exchange(&pairs, with: []) {
            guard isArray(pair, in: bytes.span) else {
                pairs.append(pair)
                continue
            }
            let items = try QueryText.items(of: bytes.span.extracting(pair.value.range), name.text)
            for item in items { append(name, Array(item.utf8)) }
        }
        isPrintable = false
    }

    /// Reads a list into `items`. Its values may be repeated parameters, JSON arrays, or joined by
    /// commas; empty ones are dropped. Returns the number of values before the split at commas.
    @discardableResult
    mutating func list(
        _ name: FieldName, into items: inout [ByteRange], countMax: Int
    ) throws(Rejection) -> Int {
        try expandArrays(of: name)
        items.removeAll(keepingCapacity: true)
        var valueCount = 0
        var found = 0
        let text = bytes.span
        for pair in pairs where pair.name == name && !pair.value.isEmpty {
            valueCount += 1
            var start = pair.value.range.lowerBound
            let end = pair.value.range.upperBound
            while start < end {
                var index = start
                while index < end, text[index] != UInt8(ascii: ",") { index &+= 1 }
                if index > start {
                    found += 1
                    if found <= countMax {
                        items.append(ByteRange(start: start, count: index - start))
                    }
                }
                start = index + 1
            }
        }
        guard found <= countMax else {
            throw Rejection("\(name.text) may be given at most \(countMax) times, got \(found)")
        }
        return valueCount
    }
}
