/// A selector or a value. Only the operator tells which: `a.b` and `"/a/b"` can be either.
struct Operand {
    struct Name {
        var bytes: [UInt8]
        var offset: Int
    }

    var offset: Int
    var value: [UInt8]
    /// Empty if the operand cannot be a selector.
    var names: [Name] = []
}

/// Reads the words of a filter. A copy serves as a lookahead.
struct FilterScanner {
    private let bytes: [UInt8]
    /// The start of the next word: white space is skipped after each one.
    private(set) var offset = 0

    init(_ text: String) {
        bytes = Array(text.utf8)
        skipSpace()
    }

    var isAtEnd: Bool { offset == bytes.count }

    func expected(_ what: String) -> FilterError {
        let found = isAtEnd ? "the end" : FilterError.shown(bytes[offset...])
        return FilterError(at: offset, "expected \(what), found \(found)")
    }

    /// Takes a symbol, or a keyword that is not the start of a longer name.
    mutating func take(_ word: String) -> Bool {
        let end = offset + word.utf8.count
        guard bytes[offset...].starts(with: word.utf8),
            !(bytes[offset].isWord && end < bytes.count && Self.isOfName(bytes[end]))
        else { return false }
        offset = end
        skipSpace()
        return true
    }

    mutating func expect(_ word: String, or others: String? = nil) throws(FilterError) {
        guard take(word) else { throw expected((others.map { "\($0) or " } ?? "") + "\"\(word)\"") }
    }

    mutating func variable() throws(FilterError) -> Operand.Name {
        guard next?.isLetter == true else { throw expected("the name of a variable") }
        defer { skipSpace() }
        return name(while: Self.isOfName)
    }

    /// `what` names the operand in an error.
    mutating func operand(_ what: String) throws(FilterError) -> Operand {
        defer { skipSpace() }
        let start = offset
        guard let next else { throw expected(what) }
        if next.isLetter { return try selector() }
        if next.isDigit || next == UInt8(ascii: "-") { return try number() }
        guard let value = try string() else { throw expected(what) }
        return Operand(offset: start, value: value, names: Self.pointer(value, at: start))
    }

    // MARK: Operands

    private mutating func selector() throws(FilterError) -> Operand {
        var names = [name(while: Self.isOfName)]
        while true {
            if takeByte(".") {
                guard let next, next.isLetter || next.isDigit else {
                    throw expected("a name or an index after \".\"")
                }
                names.append(next.isDigit ? name(while: \.isDigit) : name(while: Self.isOfName))
            } else if take("[") {
                let start = offset
                guard let key = try string() else { throw expected("a key in quotes") }
                skipSpace()
                guard takeByte("]") else { throw expected("\"]\"") }
                names.append(Operand.Name(bytes: key, offset: start))
            } else {
                let value = names.map(\.bytes).joined(separator: ".".utf8)
                return Operand(offset: names[0].offset, value: Array(value), names: names)
            }
        }
    }

    private mutating func number() throws(FilterError) -> Operand {
        let start = offset
        _ = takeByte("-")
        let whole = name(while: \.isDigit).bytes
        guard whole.count == 1 || (whole.count > 1 && whole[0] != UInt8(ascii: "0")),
            !takeByte(".") || !name(while: \.isDigit).bytes.isEmpty,
            next.map({ " \t\r\n)}".utf8.contains($0) }) ?? true
        else {
            offset = start
            throw expected("a decimal number or a text in quotes")
        }
        return Operand(offset: start, value: Array(bytes[start..<offset]))
    }

    /// The names of a JSON pointer (RFC 6901), or none.
    private static func pointer(_ text: [UInt8], at offset: Int) -> [Operand.Name] {
        let (slash, tilde) = (UInt8(ascii: "/"), UInt8(ascii: "~"))
        guard text.first == slash else { return [] }
        return text.dropFirst().split(separator: slash, omittingEmptySubsequences: false).map {
            var name: [UInt8] = []
            var isEscaped = false
            for byte in $0 {
                if isEscaped, let digit = byte.digit(2) {
                    name[name.count - 1] = digit == 0 ? tilde : slash
                } else {
                    name.append(byte)
                }
                isEscaped = byte == tilde
            }
            return Operand.Name(bytes: name, offset: offset)
        }
    }

    // MARK: Go's string literals

    private mutating func string() throws(FilterError) -> [UInt8]? {
        let start = offset
        let isRaw = takeByte("`")
        guard isRaw || takeByte("\"") else { return nil }
        var value: [UInt8] = []
        while !takeByte(isRaw ? "`" : "\"") {
            guard let byte = next, isRaw || byte != UInt8(ascii: "\n") else {
                throw FilterError(at: start, "expected a closing quote for this text")
            }
            offset += 1
            if !isRaw, byte == UInt8(ascii: "\\") {
                value += try escape()
            } else if !isRaw || byte != UInt8(ascii: "\r") {
                value.append(byte)
            }
        }
        return value
    }

    private mutating func escape() throws(FilterError) -> [UInt8] {
        let start = offset - 1
        if let next, let pair = Self.escapes.first(where: { $0.0 == next }) {
            offset += 1
            return [pair.1]
        }
        if let count = takeByte("u") ? 4 : takeByte("U") ? 8 : nil {
            if let scalar = digits(count, radix: 16).flatMap(Unicode.Scalar.init) {
                return Array(String(scalar).utf8)
            }
        } else if let value = takeByte("x") ? digits(2, radix: 16) : digits(3, radix: 8),
            let byte = UInt8(exactly: value)
        {
            return [byte]
        }
        throw FilterError(
            at: start, #"expected an escape such as \n or \\; a text in backticks needs none"#)
    }

    private static let escapes = Array(
        zip(#"abfnrtv\""#.utf8, "\u{7}\u{8}\u{C}\n\r\t\u{B}\\\"".utf8))

    private mutating func digits(_ count: Int, radix: Int) -> UInt32? {
        let digits = bytes[offset...].prefix(count).compactMap { $0.digit(radix) }
        guard digits.count == count else { return nil }
        offset += count
        return digits.reduce(0) { $0 * UInt32(radix) + $1 }
    }

    // MARK: Bytes

    private var next: UInt8? { isAtEnd ? nil : bytes[offset] }

    private static func isOfName(_ byte: UInt8) -> Bool { byte.isWord || byte == UInt8(ascii: "/") }

    private mutating func takeByte(_ scalar: Unicode.Scalar) -> Bool {
        guard next == UInt8(ascii: scalar) else { return false }
        offset += 1
        return true
    }

    private mutating func name(while belongs: (UInt8) -> Bool) -> Operand.Name {
        let name = Operand.Name(
            bytes: Array(bytes[offset...].prefix(while: belongs)), offset: offset)
        offset += name.bytes.count
        return name
    }

    private mutating func skipSpace() {
        while let next, " \t\r\n".utf8.contains(next) { offset += 1 }
    }
}
