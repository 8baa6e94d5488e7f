/// Resolves the selectors of a filter, and gives its values the types of their fields.
///
/// The checker also keeps nested loops linear. Each term uses one scope, and is evaluated once for
/// each element of it. A loop counts as a term of the scope that its collection comes from, so its
/// body may use no scope between that one and its own: that would be a product of two collections.
struct TypeChecker {
    private struct Variable {
        var name: [UInt8]
        var type: FilterType
        var isKey: Bool
    }

    private struct Loop {
        /// The scope of the collection.
        var source: Int
        var variables: [Variable]
    }

    private let root: FilterType
    private var loops: [Loop] = []
    private var slots = 0
    private var instructionsLeft = Filter.instructionsMax
    /// The memory of the regular expressions that were compiled so far.
    private(set) var patternBytes = 0

    init(_ root: FilterType) { self.root = root }

    // MARK: Comparisons

    mutating func check(_ comparison: Comparison) throws(FilterError) -> Expression {
        let (path, type) = try resolve(comparison.selector)
        let mayBeMissing =
            switch path.steps.last {
            case .key, .index: true
            default: false
            }
        guard let predicate = try predicate(comparison.operator, on: type, mayBeMissing) else {
            throw FilterError(
                at: comparison.operatorOffset,
                "\(FilterError.shown(comparison.selector.value)) is \(type.noun): "
                    + "expected \(type.operators)")
        }
        return term(.comparison(path, predicate, isNegated: comparison.isNegated), of: path)
    }

    /// Nil if the type does not have the operator.
    private mutating func predicate(
        _ operator: Comparison.Operator, on type: FilterType, _ mayBeMissing: Bool
    ) throws(FilterError) -> Predicate? {
        switch (`operator`, type) {
        case (.equals(let value), _): try literal(value, as: type).map(Predicate.equals)
        case (.contains(let value), .text): .hasSubstring(Needle(value.value))
        case (.contains(let value), .map): .hasKey(MapKey(value.value))
        case (.contains(let value), .list(let element)):
            try literal(value, as: element).map(Predicate.hasElement)
        case (.matches(let value), .text): .matches(try pattern(value))
        case (.isEmpty, .text), (.isEmpty, .list), (.isEmpty, .map): .isEmpty
        case (.isNil, _) where mayBeMissing || !type.isScalar: .isNil
        default: nil
        }
    }

    private func literal(_ operand: Operand, as type: FilterType) throws(FilterError) -> Literal? {
        let literal: Literal? =
            switch type {
            case .text: .text(operand.value)
            case .integer: Literal.integer(from: operand.value).map(Literal.integer)
            case .boolean: Literal.boolean(from: operand.value).map(Literal.boolean)
            case .list, .map, .record: nil
            }
        guard literal == nil, type.isScalar else { return literal }
        throw FilterError(
            at: operand.offset, "expected \(type.noun), found \(FilterError.shown(operand.value))")
    }

    private mutating func pattern(_ operand: Operand) throws(FilterError) -> Pattern {
        guard let text = String(validating: operand.value, as: UTF8.self) else {
            throw FilterError(at: operand.offset, "expected a regular expression in UTF-8")
        }
        do {
            let pattern = try Pattern(text, instructionsMax: instructionsLeft)
            instructionsLeft -= pattern.size
            patternBytes += pattern.byteCount
            return pattern
        } catch {
            throw FilterError(
                at: operand.offset,
                "in the regular expression, at character \(error.offset + 1): \(error.sentence)")
        }
    }

    // MARK: Loops

    /// `variables`: the key and the element, nil for `_`. A single one is the key of a map, or the
    /// element of a list.
    mutating func beginLoop(
        over selector: Operand, variables: [Operand.Name?]
    ) throws(FilterError) -> Path {
        let (path, type) = try resolve(selector)
        let shown = FilterError.shown(selector.value)
        guard !path.steps.contains(.each) else {
            throw FilterError(
                at: selector.offset, "\(shown) passes through a list: expected a loop over that")
        }
        let roles: [(type: FilterType, isKey: Bool)]
        switch type {
        case .list(let element):
            roles = [(.integer, true), (element, false)].suffix(variables.count)
        case .map(let element): roles = [(.text, true), (element, false)]
        default:
            throw FilterError(
                at: selector.offset, "\(shown) is \(type.noun): expected a list or a map")
        }
        var loop = Loop(source: path.scope, variables: [])
        for case (let name?, let role) in zip(variables, roles) {
            guard loop.variables.first?.name != name.bytes else {
                throw FilterError(at: name.offset, "expected two different variables")
            }
            loop.variables.append(Variable(name: name.bytes, type: role.type, isKey: role.isKey))
        }
        loops.append(loop)
        return path
    }

    mutating func endLoop(
        _ quantifier: Quantifier, over path: Path, body: Expression
    ) -> Expression {
        loops.removeLast()
        return term(.quantified(quantifier, path, body: body), of: path)
    }

    private mutating func term(_ term: Expression, of path: Path) -> Expression {
        guard path.scope < loops.count else { return term }
        slots += 1
        return .invariant(term, scope: path.scope, slot: slots)
    }

    // MARK: Selectors

    private func resolve(_ selector: Operand) throws(FilterError) -> (Path, FilterType) {
        guard let first = selector.names.first else {
            throw FilterError(
                at: selector.offset,
                "expected a selector, found the value \(FilterError.shown(selector.value))")
        }
        var (path, type) = (Path(scope: 0), root)
        var names = selector.names[...]
        if let (scope, variable) = variable(first.bytes) {
            guard loops[scope...].allSatisfy({ $0.source >= scope }) else {
                throw FilterError(
                    at: first.offset,
                    "\(FilterError.shown(first.bytes)) is used within a loop over an unrelated "
                        + "collection: expected it outside that loop")
            }
            (path, type) = (Path(scope: scope, isKey: variable.isKey), variable.type)
            names.removeFirst()
        }
        while let name = names.first {
            let step: PathStep
            (step, type) = try self.step(name, into: type)
            path.steps.append(step)
            if step != .each { names.removeFirst() }
        }
        return (path, type)
    }

    private func variable(_ name: [UInt8]) -> (scope: Int, Variable)? {
        for (index, loop) in loops.enumerated().reversed() {
            if let found = loop.variables.first(where: { $0.name == name }) {
                return (index + 1, found)
            }
        }
        return nil
    }

    private func step(
        _ name: Operand.Name, into type: FilterType
    ) throws(FilterError) -> (PathStep, FilterType) {
        let known: String
        switch type {
        case .record(let fields):
            let field = String(decoding: name.bytes, as: UTF8.self)
            if let type = fields[field] { return (.field(field), type) }
            known =
                fields.isEmpty
                ? "this record has none"
                : "expected one of " + fields.keys.sorted().joined(separator: ", ")
        case .map(let element): return (.key(MapKey(name.bytes)), element)
        case .list(let element):
            if let index = Literal.integer(from: name.bytes), index >= 0 {
                return (.index(Int(clamping: index)), element)
            }
            if !element.isScalar { return (.each, element) }
            known = "expected an index of the list"
        case .text, .integer, .boolean: known = "\(type.noun) has none"
        }
        throw FilterError(
            at: name.offset, "unknown field \(FilterError.shown(name.bytes)): \(known)")
    }
}

extension FilterType {
    fileprivate var isScalar: Bool {
        switch self {
        case .text, .integer, .boolean: true
        case .list, .map, .record: false
        }
    }

    fileprivate var noun: String {
        switch self {
        case .text: "a text"
        case .integer: "an integer"
        case .boolean: "a boolean"
        case .list: "a list"
        case .map: "a map"
        case .record: "a record"
        }
    }

    fileprivate var operators: String {
        switch self {
        case .text: "==, !=, in, contains, matches or is empty"
        case .integer, .boolean: "== or !="
        case .list(let element) where !element.isScalar: "a field, is empty or is nil"
        case .list, .map: "in, contains, is empty or is nil"
        case .record: "a field or is nil"
        }
    }
}
