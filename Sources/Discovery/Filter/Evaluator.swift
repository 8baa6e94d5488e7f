/// Applies an expression to one value. Recursion follows the filter and the type, never the data.
struct Evaluator {
    private struct Binding {
        var key: FilterValue
        var value: FilterValue
        /// Different for each element that a loop binds.
        var serial: Int
    }

    private var scopes: [Binding]
    private var invariants: [Int: (serial: Int, result: Bool)] = [:]
    private(set) var steps = 0
    var stepsMax = Int.max

    init(_ value: FilterValue) { scopes = [Binding(key: .null, value: value, serial: 0)] }

    mutating func holds(_ expression: Expression) -> Bool {
        steps += 1
        if steps > stepsMax { return false }
        switch expression {
        case .and(let operands): return operands.allSatisfy { holds($0) }
        case .or(let operands): return operands.contains { holds($0) }
        case .not(let operand): return !holds(operand)
        case .comparison(let path, let predicate, let isNegated):
            return reaches(start(of: path), path.steps[...]) { evaluator, value in
                let holds = value.map { evaluator.holds(predicate, for: $0) }
                return (holds ?? predicate.holdsForMissing) != isNegated
            }
        case .quantified(let quantifier, let path, let body):
            return reaches(start(of: path), path.steps[...]) { evaluator, value in
                let isAny = quantifier == .any
                return evaluator.hasElement(value ?? .null, where: body, is: isAny) == isAny
            }
        case .invariant(let term, let scope, let slot):
            let serial = scopes[scope].serial
            if let known = invariants[slot], known.serial == serial { return known.result }
            let result = holds(term)
            invariants[slot] = (serial, result)
            return result
        }
    }

    private func start(of path: Path) -> FilterValue {
        path.isKey ? scopes[path.scope].key : scopes[path.scope].value
    }

    /// Whether a value at the end of the path passes. `test` gets nil for a missing key or index.
    private mutating func reaches(
        _ value: FilterValue?, _ path: ArraySlice<PathStep>,
        test: (inout Evaluator, FilterValue?) -> Bool
    ) -> Bool {
        steps += 1
        guard let value, let step = path.first else { return test(&self, value) }
        let rest = path.dropFirst()
        switch step {
        case .field(let name): return reaches(value.field(name), rest, test: test)
        case .key(let key): return reaches(key.value(in: value.members), rest, test: test)
        case .index(let index):
            let elements = value.elements
            return reaches(index < elements.count ? elements[index] : nil, rest, test: test)
        case .each: return value.elements.contains { reaches($0, rest, test: test) }
        }
    }

    private mutating func hasElement(
        _ collection: FilterValue, where body: Expression, is wanted: Bool
    ) -> Bool {
        func gives(_ key: FilterValue, _ value: FilterValue) -> Bool {
            steps += 1
            scopes.append(Binding(key: key, value: value, serial: steps))
            defer { scopes.removeLast() }
            return holds(body) == wanted
        }
        return collection.elements.enumerated().contains { gives(.integer(Int64($0)), $1) }
            || collection.members.contains { gives(.text($0), $1) }
    }

    private mutating func holds(_ predicate: Predicate, for value: FilterValue) -> Bool {
        switch predicate {
        case .equals(let literal): return literal.equals(value)
        case .hasElement(let literal):
            steps += value.elements.count
            return value.elements.contains(where: literal.equals)
        case .hasKey(let key): return key.value(in: value.members) != nil
        case .hasSubstring(let needle): return needle.occurs(in: value.text, steps: &steps)
        case .matches(let pattern):
            return pattern.occurs(in: value.text, steps: &steps, stepsMax: stepsMax)
        case .isEmpty: return value.text.isEmpty && value.elements.isEmpty && value.members.isEmpty
        case .isNil: if case .null = value { return true } else { return false }
        }
    }
}
