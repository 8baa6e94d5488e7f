import DiscoveryModel

/// Reads JSON (RFC 8259) value by value, from front to back. The caller passes the same text to
/// every call. It must be valid UTF-8.
///
/// `tree` reads a whole value into memory. Requests of clients are read without a tree, which saves
/// its allocations.
package struct JSONParser {
    /// The kind of a value, as its first byte tells.
    package enum Kind {
        case null, boolean, number, text, list, object
    }

    /// How error messages name the text, for example "the body".
    private let subject: String
    private var index = 0
    private var depth = 0
    /// How many values `tree` may read. Each takes some 60 bytes, however short its text is.
    var valuesMax = Int.max
    private var valueCount = 0
    /// The first name that `tree` has read twice in one object, and where that object begins.
    package private(set) var duplicate: (name: String, offset: Int)?
    /// The number that errors give the first line of the text.
    var firstLine = 1
    /// Whether half a surrogate pair is refused.
    var isStrict = false

    /// Valid input needs at most five levels.
    private static let depthMax = 16
    /// Beyond so many values, the text must have `bytesPerValue` for each, as real data has. So no
    /// tree takes more than about eight times the memory of its text.
    private static let freeValues = 1_000_000
    private static let bytesPerValue = 8
    private static let anyValue: StaticString =
        "a string in double quotes, a number, true, false, null, a list or an object"

    package init(_ subject: String) { self.subject = subject }

    // MARK: Values

    package mutating func kind(_ text: Span<UInt8>) throws(Rejection) -> Kind {
        skipSpace(text)
        guard index < text.count else { throw malformed(text, "a value") }
        switch text[index] {
        case UInt8(ascii: "\""): return .text
        case UInt8(ascii: "{"): return .object
        case UInt8(ascii: "["): return .list
        case UInt8(ascii: "n"): return .null
        case UInt8(ascii: "t"), UInt8(ascii: "f"): return .boolean
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): return .number
        // `curl -d @FILE` sends the byte order mark of a saved file. RFC 8259, 8.1 allows the skip.
        case 0xEF where index == 0 && text.extracting(first: 3).holds("\u{FEFF}"):
            index = 3
            return try kind(text)
        default: throw malformed(text, Self.anyValue)
        }
    }

    /// Reads a string, number, boolean or null as text, because clients decode metadata into
    /// strings. A number stays as it is written, and null is empty. Returns nil for a list or an
    /// object, and does not read it.
    package mutating func scalar(_ text: Span<UInt8>) throws(Rejection) -> [UInt8]? {
        switch try kind(text) {
        case .text: return try string(text)
        case .number: return text.extracting(try number(text)).copied
        case .boolean: return try boolean(text) ? Array("true".utf8) : Array("false".utf8)
        case .null:
            try word("null", text)
            return []
        case .list, .object: return nil
        }
    }

    /// Reads an object. Calls `read` after each name, and `read` must read the value.
    package mutating func object(
        _ text: Span<UInt8>,
        _ read: (inout JSONParser, _ name: [UInt8]) throws(Rejection) -> Void
    ) throws(Rejection) {
        try members(text) { parser throws(Rejection) in
            let name = try parser.string(text)
            try parser.expect(":", text, "a colon")
            try read(&parser, name)
        }
    }

    private mutating func members(
        _ text: Span<UInt8>, _ read: (inout JSONParser) throws(Rejection) -> Void
    ) throws(Rejection) {
        try enter("{", text)
        if !take("}", text) {
            repeat { try read(&self) } while take(",", text)
            try expect("}", text, "a comma or }")
        }
        depth -= 1
    }

    /// Reads a list. Calls `read` for each item, and `read` must read the item.
    package mutating func list(
        _ text: Span<UInt8>, _ read: (inout JSONParser) throws(Rejection) -> Void
    ) throws(Rejection) {
        try enter("[", text)
        if !take("]", text) {
            repeat { try read(&self) } while take(",", text)
            try expect("]", text, "a comma or ]")
        }
        depth -= 1
    }

    /// Recursive; no deeper than `depthMax`.
    package mutating func tree(_ text: Span<UInt8>) throws(Rejection) -> JSONTree {
        valueCount += 1
        if valueCount > min(valuesMax, Self.freeValues + index / Self.bytesPerValue) {
            throw Rejection("\(subject) has too many values")
        }
        switch try kind(text) {
        case .null:
            try word("null", text)
            return .null
        case .boolean: return .boolean(try boolean(text))
        case .text: return .text(try decodedString(text))
        case .number:
            let digits = text.extracting(try number(text)).decoded
            return Int64(digits).map { .integer($0) } ?? .number(digits)
        case .list:
            var items: [JSONTree] = []
            try list(text) { parser throws(Rejection) in items.append(try parser.tree(text)) }
            return .list(items)
        case .object:
            var all: [JSONTree.Member] = []
            let start = index
            try members(text) { parser throws(Rejection) in
                let name = try parser.decodedString(text)
                try parser.expect(":", text, "a colon")
                if all.isEmpty { all.reserveCapacity(4) }
                all.append(JSONTree.Member(name: name, value: try parser.tree(text)))
            }
            sort(&all, at: start)
            return .object(all)
        }
    }

    /// Sorts members by name. Of those with the same name only the last is kept, as in Go.
    private mutating func sort(_ members: inout [JSONTree.Member], at start: Int) {
        func isStrictlySorted(_ members: [JSONTree.Member]) -> Bool {
            members.indices.dropFirst().allSatisfy { members[$0 - 1].precedes(members[$0]) }
        }
        if isStrictlySorted(members) { return }
        // Moving an index costs less than moving a member.
        members = members.indices.sorted { members[$0].precedes(members[$1]) }.map { members[$0] }
        if isStrictlySorted(members) { return }
        for member in exchange(&members, with: []) {
            if let last = members.last, !last.precedes(member) {
                duplicate = duplicate ?? (member.name, start)
                members.removeLast()
            }
            members.append(member)
        }
    }

    /// Throws if anything but white space follows.
    package mutating func end(_ text: Span<UInt8>) throws(Rejection) {
        skipSpace(text)
        if index < text.count { throw malformed(text, "the end of the text") }
    }

    // MARK: Strings

    package mutating func string(_ text: Span<UInt8>) throws(Rejection) -> [UInt8] {
        let plain = try plainStart(text)
        if skip("\"", text) { return text.extracting(plain).copied }
        return try escapedString(from: plain.lowerBound, text)
    }

    /// Like `string`, but a short text allocates nothing.
    private mutating func decodedString(_ text: Span<UInt8>) throws(Rejection) -> String {
        let plain = try plainStart(text)
        if skip("\"", text) { return text.extracting(plain).decoded }
        return String(decoding: try escapedString(from: plain.lowerBound, text), as: UTF8.self)
    }

    /// Enters a string, and reads up to its end, an escape or a control character.
    private mutating func plainStart(_ text: Span<UInt8>) throws(Rejection) -> Range<Int> {
        try expect("\"", text, "a key in double quotes")
        var end = index
        while end < text.count, text[end] >= 0x20, text[end] != UInt8(ascii: "\""),
            text[end] != UInt8(ascii: "\\")
        {
            end += 1
        }
        return exchange(&index, with: end)..<end
    }

    private mutating func escapedString(
        from start: Int, _ text: Span<UInt8>
    ) throws(Rejection) -> [UInt8] {
        var out = text.extracting(start..<index).copied
        while index < text.count {
            let byte = text[index]
            index += 1
            switch byte {
            case UInt8(ascii: "\""): return out
            case UInt8(ascii: "\\"): try readEscape(text, into: &out)
            case 0..<0x20:
                index -= 1
                throw malformed(text, "a closing double quote")
            default: out.append(byte)
            }
        }
        throw malformed(text, "a closing double quote")
    }

    private mutating func readEscape(
        _ text: Span<UInt8>, into out: inout [UInt8]
    ) throws(Rejection) {
        guard index < text.count else { throw malformed(text, "an escape") }
        defer { index += 1 }
        switch text[index] {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): out.append(text[index])
        case UInt8(ascii: "b"): out.append(0x08)
        case UInt8(ascii: "f"): out.append(0x0C)
        case UInt8(ascii: "n"): out.append(0x0A)
        case UInt8(ascii: "r"): out.append(0x0D)
        case UInt8(ascii: "t"): out.append(0x09)
        case UInt8(ascii: "u"): out += Array(String(try character(text)).utf8)
        default: throw malformed(text, #"an escape like \n, or \\ for a backslash"#)
        }
    }

    /// Reads the character after `\u`, and stops at its last digit. Half a surrogate pair becomes
    /// U+FFFD as in Go, unless the parser is strict.
    private mutating func character(_ text: Span<UInt8>) throws(Rejection) -> Character {
        let backslash = index - 1
        let unit = try codeUnit(text)
        if let scalar = Unicode.Scalar(unit) { return Character(scalar) }
        let next = index + 1
        if UTF16.isLeadSurrogate(unit), next + 1 < text.count, text[next] == UInt8(ascii: "\\"),
            text[next + 1] == UInt8(ascii: "u")
        {
            let kept = index
            index = next + 1
            let trail = try codeUnit(text)
            if UTF16.isTrailSurrogate(trail) {
                return Character(UTF16.decode(UTF16.EncodedScalar([unit, trail])))
            }
            index = kept
        }
        guard isStrict else { return "\u{FFFD}" }
        index = backslash
        throw malformed(text, "both halves of a surrogate pair")
    }

    private mutating func codeUnit(_ text: Span<UInt8>) throws(Rejection) -> UInt16 {
        guard index + 4 < text.count else { throw malformed(text, "four hexadecimal digits") }
        var unit: UInt16 = 0
        for _ in 0..<4 {
            index += 1
            guard let digit = Character(Unicode.Scalar(text[index])).hexDigitValue else {
                throw malformed(text, "four hexadecimal digits")
            }
            unit = unit << 4 | UInt16(digit)
        }
        return unit
    }

    // MARK: Numbers and words

    /// Where the number is.
    private mutating func number(_ text: Span<UInt8>) throws(Rejection) -> Range<Int> {
        let start = index
        _ = skip("-", text)
        // No digit may follow a leading zero.
        if !skip("0", text) { try skipDigits(text) }
        if skip(".", text) { try skipDigits(text) }
        if skip("e", text) || skip("E", text) {
            if !skip("+", text) { _ = skip("-", text) }
            try skipDigits(text)
        }
        return start..<index
    }

    private mutating func skipDigits(_ text: Span<UInt8>) throws(Rejection) {
        let start = index
        while index < text.count, (0x30...0x39).contains(text[index]) { index += 1 }
        if index == start { throw malformed(text, "a digit") }
    }

    private mutating func boolean(_ text: Span<UInt8>) throws(Rejection) -> Bool {
        let isTrue = text[index] == UInt8(ascii: "t")
        try word(isTrue ? "true" : "false", text)
        return isTrue
    }

    private mutating func word(_ word: String, _ text: Span<UInt8>) throws(Rejection) {
        let end = index + word.utf8.count
        guard end <= text.count, text.extracting(index..<end).holds(word) else {
            throw malformed(text, Self.anyValue)
        }
        index = end
    }

    // MARK: Single bytes

    private mutating func enter(
        _ bracket: Unicode.Scalar, _ text: Span<UInt8>
    ) throws(Rejection) {
        try expect(bracket, text, bracket == "{" ? "an object" : "a list")
        depth += 1
        if depth > Self.depthMax {
            throw Rejection("\(subject) is nested more than \(Self.depthMax) levels deep")
        }
    }

    private mutating func expect(
        _ scalar: Unicode.Scalar, _ text: Span<UInt8>, _ expected: StaticString
    ) throws(Rejection) {
        if !take(scalar, text) { throw malformed(text, expected) }
    }

    /// Skips white space, and then `scalar` if it comes next. Returns whether it did.
    private mutating func take(_ scalar: Unicode.Scalar, _ text: Span<UInt8>) -> Bool {
        skipSpace(text)
        return skip(scalar, text)
    }

    private mutating func skip(_ scalar: Unicode.Scalar, _ text: Span<UInt8>) -> Bool {
        guard index < text.count, text[index] == UInt8(ascii: scalar) else { return false }
        index += 1
        return true
    }

    private mutating func skipSpace(_ text: Span<UInt8>) {
        while index < text.count {
            switch text[index] {
            case 0x20, 0x09, 0x0A, 0x0D: index += 1
            default: return
            }
        }
    }

    private func malformed(_ text: Span<UInt8>, _ expected: StaticString) -> Rejection {
        let place = TextPlace.name(of: index, in: text, firstLine: firstLine)
        let found = TextPlace.found(at: index, in: text)
        return Rejection(
            "\(subject) is not valid JSON: \(place): expected \(expected), got \(found)")
    }
}
