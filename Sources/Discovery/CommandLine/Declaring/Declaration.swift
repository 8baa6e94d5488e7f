internal import Synchronization

/// A property wrapper that declares parameters.
protocol Declaration {
    func parameters(for property: String) -> [Parameter]
}

/// A declaration that holds further declarations.
protocol GroupDeclaration: Declaration {
    func validate() throws
}

extension ParsableArguments {
    /// The parameters in the order of their properties. Assigning to them changes this instance.
    var parameters: [Parameter] {
        Mirror(reflecting: self).children.flatMap { child -> [Parameter] in
            guard let declaration = child.value as? any Declaration, let label = child.label else {
                return []
            }
            // The compiler stores the wrapper of `name` as `_name`.
            return declaration.parameters(for: String(label.dropFirst()))
        }
    }

    func validateWithGroups() throws {
        for case (_, let group as any GroupDeclaration) in Mirror(reflecting: self).children {
            try group.validate()
        }
        try validate()
    }
}

/// The value of a declared property. A box is a class, because reflection yields only copies of a
/// wrapper. Only the parser writes to a box.
final class ValueBox<Value: Sendable>: Sendable {
    let given = Mutex<Value?>(nil)
    let fallback: Value?

    init(fallback: Value?) { self.fallback = fallback }

    var value: Value {
        guard let value = given.withLock({ $0 }) ?? fallback else {
            preconditionFailure("a required parameter has a value only after parsing")
        }
        return value
    }
}

extension ValueBox where Value: ParameterValue {
    func parameter(_ kind: Parameter.Kind, name: String, _ text: ParameterText) -> Parameter {
        Parameter(
            kind: kind, name: name, help: text.help, valueName: text.valueName ?? name,
            isRequired: fallback == nil,
            isRepeating: Value.isRepeating, defaultValue: fallback?.defaultValueDescription ?? "",
            choices: Value.choices, form: Value.form,
            assign: { word in self.given.withLock { Value.read(word, into: &$0) } })
    }
}
