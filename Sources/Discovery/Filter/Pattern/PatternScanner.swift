/// Reads the parts of a regular expression that do not nest: escapes, classes and counts.
struct PatternScanner {
    static let countMax = 1_000

    private let scalars: [Unicode.Scalar]
    private(set) var offset = 0

    init(_ text: String) { scalars = Array(text.unicodeScalars) }

    var next: Unicode.Scalar? { offset < scalars.count ? scalars[offset] : nil }

    func error(_ sentence: String) -> PatternError {
        PatternError(offset: offset, sentence: sentence)
    }

    mutating func take() -> Unicode.Scalar? {
        guard let next else { return nil }
        offset += 1
        return next
    }

    mutating func take(_ text: String) -> Bool {
        guard scalars[offset...].starts(with: text.unicodeScalars) else { return false }
        offset += text.unicodeScalars.count
        return true
    }

    /// The longest run of ASCII, of at most `count`, that belongs.
    mutating func take(atMost count: Int = .max, while belongs: (UInt8) -> Bool) -> String {
        let run = scalars[offset...].prefix(count).prefix { $0.isASCII && belongs(UInt8($0.value)) }
        offset += run.count
        return String(String.UnicodeScalarView(run))
    }

    // MARK: Repetition

    /// `most` is nil for no limit. A `{` that begins no count is left, as a literal.
    mutating func repetition() throws(PatternError) -> (least: Int, most: Int?)? {
        if take("*") { return (0, nil) }
        if take("+") { return (1, nil) }
        if take("?") { return (0, 1) }
        var ahead = self
        guard ahead.take("{"), let least = ahead.count() else { return nil }
        var most: Int? = least
        if ahead.take(",") { most = ahead.count() }
        guard ahead.take("}") else { return nil }
        guard least <= most ?? least, most ?? least <= Self.countMax else {
            throw error("expected counts in rising order, of at most \(Self.countMax)")
        }
        self = ahead
        return (least, most)
    }

    private mutating func count() -> Int? {
        if take("0") { return 0 }
        let digits = take(while: \.isDigit)
        return digits.isEmpty ? nil : Int(digits) ?? .max
    }

    // MARK: Classes

    /// The class after a `[`.
    mutating func bracketed(ignoresCase: Bool) throws(PatternError) -> CharacterClass {
        let isNegated = take("^")
        var ranges: CharacterClass.Ranges = []
        repeat {
            if let named = try posix(ignoresCase: ignoresCase) ?? perl(ignoresCase: ignoresCase) {
                ranges += named
                continue
            }
            let start = offset
            let low = try character()
            let high =
                !scalars[offset...].starts(with: ["-", "]"]) && take("-") ? try character() : low
            guard low <= high else {
                throw PatternError(offset: start, sentence: "expected a range in rising order")
            }
            ranges.append(low...high)
        } while !take("]")
        return CharacterClass(ranges, isNegated: isNegated, ignoresCase: ignoresCase)
    }

    mutating func perl(ignoresCase: Bool) -> CharacterClass.Ranges? {
        var ahead = self
        guard ahead.take("\\") else { return nil }
        let letter = ahead.take(atMost: 1, while: \.isLetter)
        let name = letter.lowercased()
        let ranges = CharacterClass.named(name, isNegated: letter != name, ignoresCase: ignoresCase)
        if ranges != nil { self = ahead }
        return ranges
    }

    private mutating func posix(ignoresCase: Bool) throws(PatternError) -> CharacterClass.Ranges? {
        var ahead = self
        guard ahead.take("[:") else { return nil }
        let isNegated = ahead.take("^")
        let name = "[:\(ahead.take(while: \.isWord)):]"
        guard ahead.take(":]") else { return nil }
        guard
            let ranges = CharacterClass.named(name, isNegated: isNegated, ignoresCase: ignoresCase)
        else { throw error("expected a POSIX class such as [:alpha:]") }
        self = ahead
        return ranges
    }

    // MARK: Characters

    /// A literal or an escaped scalar. The text can end here only within a class.
    mutating func character() throws(PatternError) -> UInt32 {
        let start = offset
        guard let scalar = take() else { throw error("expected \"]\"") }
        guard scalar == "\\" else { return scalar.value }
        let letter = next
        if let value = escaped() { return value }
        let sentence =
            switch letter ?? " " {
            case "p", "P": #"Unicode classes (\p) are not supported"#
            case "1"..."9": "backreferences are not supported"
            default: #"expected an escape such as \. or \d"#
            }
        throw PatternError(offset: start, sentence: sentence)
    }

    private mutating func escaped() -> UInt32? {
        let octal = take(atMost: 3) { $0.digit(8) != nil }
        if !octal.isEmpty { return octal == "0" || octal.count > 1 ? UInt32(octal, radix: 8) : nil }
        if take("x{") {
            let value = UInt32(take { $0.digit(16) != nil }, radix: 16)
            return take("}") && value ?? 0 <= CharacterClass.scalarMax ? value : nil
        }
        if take("x") {
            let digits = take(atMost: 2) { $0.digit(16) != nil }
            return digits.count == 2 ? UInt32(digits, radix: 16) : nil
        }
        guard let scalar = take(), scalar.isASCII else { return nil }
        let byte = UInt8(scalar.value)
        return byte.isLetter || byte.isDigit ? Self.controls[scalar] : scalar.value
    }

    private static let controls: [Unicode.Scalar: UInt32] = [
        "a": 7, "t": 9, "n": 10, "v": 11, "f": 12, "r": 13,
    ]
}
