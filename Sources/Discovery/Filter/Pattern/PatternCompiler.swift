/// Translates a regular expression to instructions in one pass. Only groups recurse.
struct PatternCompiler {
    private typealias Code = [Pattern.Instruction]

    private struct Flags {
        var ignoresCase = false
        var isMultiline = false
        var dotMatchesNewline = false
    }

    private(set) var classes: [CharacterClass] = []
    private let instructionsMax: Int
    private var scanner: PatternScanner
    private var flags = Flags()
    private var depth = 0

    init(_ text: String, instructionsMax: Int) {
        scanner = PatternScanner(text)
        self.instructionsMax = instructionsMax
    }

    mutating func program() throws(PatternError) -> [Pattern.Instruction] {
        let code = try alternatives()
        guard scanner.next == nil else { throw scanner.error("\")\" closes no group") }
        return code
    }

    private mutating func alternatives() throws(PatternError) -> Code {
        var code = try sequence()
        while scanner.take("|") {
            let other = try sequence()
            try admit(code.count + other.count + 2)
            code = [.split(code.count + 2)] + code + [.jump(other.count + 1)] + other
        }
        return code
    }

    private mutating func sequence() throws(PatternError) -> Code {
        var code: Code = []
        // The start in `code` of the operand that a repetition would apply to.
        var operand: Int?
        var followsRepetition = false
        while let next = scanner.next, next != "|", next != ")" {
            let start = scanner.offset
            if let (least, most) = try scanner.repetition() {
                guard let operand, !followsRepetition else {
                    throw PatternError(
                        offset: start, sentence: "expected a character or a group to repeat")
                }
                _ = scanner.take("?")
                code[operand...] = try repeated(Code(code[operand...]), least, most)[...]
                followsRepetition = true
            } else {
                for piece in try pieces() {
                    operand = code.count
                    code += piece
                }
                followsRepetition = false
            }
            try admit(code.count)
        }
        return code
    }

    private func repeated(_ code: Code, _ least: Int, _ most: Int?) throws(PatternError) -> Code {
        guard !code.isEmpty else { return [] }
        try admit(code.count * (most ?? least))
        var result = Code(repeatElement(code, count: least).joined())
        if let most {
            for left in (0..<most - least).reversed() {
                result += [.split((left + 1) * (code.count + 1))] + code
            }
        } else if least == 0 {
            result = [.split(code.count + 2)] + code + [.jump(-code.count - 1)]
        } else {
            result.append(.split(-code.count))
        }
        return result
    }

    private func admit(_ size: Int) throws(PatternError) {
        guard size > instructionsMax else { return }
        throw scanner.error(
            "the regular expressions of a filter may have at most \(Filter.instructionsMax) "
                + "instructions: about one for each character, with repetitions written out")
    }

    // MARK: Operands

    /// The next operand. `(?i)` gives none, and `\Q...\E` one for each character.
    private mutating func pieces() throws(PatternError) -> [Code] {
        if scanner.take("(") { return try group().map { [$0] } ?? [] }
        if let assertion = assertion() { return [[.assert(assertion)]] }
        if scanner.take("\\Q") {
            var pieces: [Code] = []
            while !scanner.take("\\E"), let scalar = scanner.take() {
                try admit(pieces.count + 1)
                pieces.append(literal(scalar.value))
            }
            return pieces
        }
        if scanner.take(".") {
            let excluded: CharacterClass.Ranges = flags.dotMatchesNewline ? [] : [10...10]
            return [code(CharacterClass(excluded, isNegated: true))]
        }
        if scanner.take("[") {
            return [code(try scanner.bracketed(ignoresCase: flags.ignoresCase))]
        }
        if let ranges = scanner.perl(ignoresCase: flags.ignoresCase) {
            return [code(CharacterClass(ranges))]
        }
        return [literal(try scanner.character())]
    }

    private mutating func assertion() -> Pattern.Assertion? {
        if scanner.take("^") { return flags.isMultiline ? .lineStart : .textStart }
        if scanner.take("$") { return flags.isMultiline ? .lineEnd : .textEnd }
        if scanner.take("\\A") { return .textStart }
        if scanner.take("\\z") { return .textEnd }
        if scanner.take("\\b") { return .wordBoundary }
        return scanner.take("\\B") ? .noWordBoundary : nil
    }

    private mutating func literal(_ value: UInt32) -> Code {
        code(CharacterClass([value...value], ignoresCase: flags.ignoresCase))
    }

    private mutating func code(_ characters: CharacterClass) -> Code {
        classes.append(characters)
        return [.character(classes.count - 1)]
    }

    // MARK: Groups

    /// The group after a `(`. Nil if it only sets flags, which last to the end of the outer group.
    private mutating func group() throws(PatternError) -> Code? {
        let outer = flags
        if ["?=", "?!", "?<=", "?<!"].contains(where: { scanner.take($0) }) {
            throw scanner.error("lookahead and lookbehind are not supported")
        } else if scanner.take("?P<") || scanner.take("?<") {
            guard !scanner.take(while: \.isWord).isEmpty, scanner.take(">") else {
                throw scanner.error("expected the name of a group and \">\"")
            }
        } else if scanner.take("?") {
            _ = setFlags(to: true)
            let isWhole = !scanner.take("-") || setFlags(to: false)
            if isWhole, scanner.take(")") { return nil }
            guard isWhole, scanner.take(":") else {
                throw scanner.error("expected flags (i, m, s, U), and then \":\" or \")\"")
            }
        }
        guard depth < Filter.depthMax else {
            throw scanner.error("groups may be at most \(Filter.depthMax) levels deep")
        }
        depth += 1
        let code = try alternatives()
        guard scanner.take(")") else { throw scanner.error("expected \")\"") }
        depth -= 1
        flags = outer
        return code
    }

    /// False if no flag follows. `U` swaps greed, which has no effect.
    private mutating func setFlags(to value: Bool) -> Bool {
        let letters = scanner.take { "imsU".utf8.contains($0) }
        if letters.contains("i") { flags.ignoresCase = value }
        if letters.contains("m") { flags.isMultiline = value }
        if letters.contains("s") { flags.dotMatchesNewline = value }
        return !letters.isEmpty
    }
}
