/// Reads a filter by recursive descent, and has each term checked as it is read.
///
///     or    = and { "or" and }
///     and   = unary { "and" unary }
///     unary = { "not" } ( "(" or ")" | loop | comparison )
///     loop  = ( "any" | "all" ) selector "as" variable [ "," variable ] "{" or "}"
struct FilterParser {
    private var scanner: FilterScanner
    private(set) var checker: TypeChecker
    private var depth = 0
    private var terms = 0

    init(_ text: String, for type: FilterType) {
        scanner = FilterScanner(text)
        checker = TypeChecker(type)
    }

    mutating func filter() throws(FilterError) -> Expression {
        let expression = try or()
        guard scanner.isAtEnd else { throw scanner.expected("\"and\", \"or\" or the end") }
        return expression
    }

    private mutating func or() throws(FilterError) -> Expression {
        var operands = [try and()]
        while scanner.take("or") { operands.append(try and()) }
        return operands.count == 1 ? operands[0] : .or(operands)
    }

    private mutating func and() throws(FilterError) -> Expression {
        var operands = [try unary()]
        while scanner.take("and") { operands.append(try unary()) }
        return operands.count == 1 ? operands[0] : .and(operands)
    }

    private mutating func unary() throws(FilterError) -> Expression {
        var isNegated = false
        while takeKeyword("not") { isNegated.toggle() }
        let start = scanner.offset
        let operand = scanner.take("(") ? try nested(from: start, until: ")") : try term()
        return isNegated ? .not(operand) : operand
    }

    private mutating func nested(
        from start: Int, until end: String
    ) throws(FilterError) -> Expression {
        guard depth < Filter.depthMax else {
            throw FilterError(at: start, "a filter may be at most \(Filter.depthMax) levels deep")
        }
        depth += 1
        defer { depth -= 1 }
        let expression = try or()
        try scanner.expect(end, or: "\"and\", \"or\"")
        return expression
    }

    private mutating func term() throws(FilterError) -> Expression {
        terms += 1
        guard terms <= Filter.termsMax else {
            throw FilterError(
                at: scanner.offset, "a filter may have at most \(Filter.termsMax) terms")
        }
        if takeKeyword("any") { return try loop(.any) }
        if takeKeyword("all") { return try loop(.all) }
        return try checker.check(try Comparison(from: &scanner))
    }

    private mutating func loop(_ quantifier: Quantifier) throws(FilterError) -> Expression {
        let selector = try scanner.operand("a selector")
        try scanner.expect("as")
        var variables = [try variable()]
        if scanner.take(",") { variables.append(try variable()) }
        let start = scanner.offset
        try scanner.expect("{")
        let path = try checker.beginLoop(over: selector, variables: variables)
        let body = try nested(from: start, until: "}")
        return checker.endLoop(quantifier, over: path, body: body)
    }

    private mutating func variable() throws(FilterError) -> Operand.Name? {
        scanner.take("_") ? nil : try scanner.variable()
    }

    /// No word is reserved: `all in Tags` asks for the tag "all". A word is therefore a keyword
    /// only if no whole comparison begins with it, or it is the first `not` of `not not in Tags`.
    private mutating func takeKeyword(_ word: String) -> Bool {
        var after = scanner
        guard after.take(word) else { return false }
        var second = after
        guard (word == "not" && second.take("not")) || !isAtComparison else { return false }
        scanner = after
        return true
    }

    private var isAtComparison: Bool {
        var ahead = scanner
        guard case .success = Result(catching: { try Comparison(from: &ahead) }) else {
            return false
        }
        return ahead.isAtEnd || ["and", "or", ")", "}"].contains { ahead.take($0) }
    }
}
