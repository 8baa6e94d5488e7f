/// A comparison as it is written, before the check of its types.
struct Comparison {
    enum Operator {
        case equals(Operand)
        case contains(Operand)
        case matches(Operand)
        case isEmpty
        case isNil
    }

    let selector: Operand
    let `operator`: Operator
    let operatorOffset: Int
    private(set) var isNegated: Bool

    init(from scanner: inout FilterScanner) throws(FilterError) {
        var selector = try scanner.operand("a selector, a value or \"(\"")
        operatorOffset = scanner.offset
        isNegated = scanner.take("!=")
        if isNegated || scanner.take("==") {
            `operator` = .equals(try scanner.operand("a value"))
        } else if scanner.take("is") {
            isNegated = scanner.take("not")
            let isEmpty = scanner.take("empty")
            if !isEmpty { try scanner.expect("nil", or: "\"empty\"") }
            `operator` = isEmpty ? .isEmpty : .isNil
        } else {
            isNegated = scanner.take("not")
            if scanner.take("in") {
                `operator` = .contains(selector)
                selector = try scanner.operand("a selector")
            } else if scanner.take("contains") {
                `operator` = .contains(try scanner.operand("a value"))
            } else if scanner.take("matches") {
                `operator` = .matches(try scanner.operand("a regular expression"))
            } else {
                let others = isNegated ? "" : "==, !=, is, not, "
                throw scanner.expected("an operator (\(others)in, contains, matches)")
            }
        }
        self.selector = selector
    }
}
