internal import Synchronization

/// What the help says about a parameter. `valueName`: nil stands for the parameter's name.
typealias ParameterText = (valueName: String?, help: String)

/// A named value: `--env prod` or `--env=prod`. An array takes each repetition of the option.
@propertyWrapper package struct Option<Value: ParameterValue>: Declaration, Sendable {
    private var box = ValueBox(fallback: Value.absent)
    private let text: ParameterText
    private let name: String?
    private let repetition: Repetition

    /// `name`: without its dashes. By default it is the property's: `dryRun` gives `--dry-run`.
    package init(
        _ valueName: String? = nil, _ help: String = "", name: String? = nil,
        repetition: Repetition = .overrides
    ) {
        (text, self.name, self.repetition) = ((valueName, help), name, repetition)
    }

    package init(
        wrappedValue: Value, _ valueName: String? = nil, _ help: String = "", name: String? = nil
    ) {
        self.init(valueName, help, name: name)
        box = ValueBox(fallback: wrappedValue)
    }

    package var wrappedValue: Value { box.value }

    func parameters(for property: String) -> [Parameter] {
        [box.parameter(.option(repetition), name: name ?? property.dashed, text)]
    }
}

/// A switch: `--json`. A flag that is on by default has an inverse too, like `--no-watch`.
@propertyWrapper package struct Flag: Declaration, Sendable {
    private let box: ValueBox<Bool>
    private let help: String
    private let name: String?

    package init(wrappedValue: Bool, _ help: String = "", name: String? = nil) {
        (box, self.help, self.name) = (ValueBox(fallback: wrappedValue), help, name)
    }

    package var wrappedValue: Bool { box.value }

    func parameters(for property: String) -> [Parameter] {
        let name = name ?? property.dashed
        var flag = Parameter(kind: .flag, name: name, help: help) { typed in
            box.given.withLock { $0 = typed == "--\(name)" }
            return true
        }
        if box.fallback == true {
            flag.inverseName = "no-\(name)"
            flag.defaultValue = "--\(name)"
        }
        return [flag]
    }
}

/// A value that is known by its position. An array takes all remaining values.
@propertyWrapper package struct Argument<Value: ParameterValue>: Declaration, Sendable {
    package enum Parsing: Sendable {
        case byPosition
        /// The argument takes all words behind `--`, and no others.
        case postTerminator
    }

    private var box = ValueBox(fallback: Value.absent)
    private let kind: Parameter.Kind
    private let text: ParameterText

    package init(_ valueName: String? = nil, _ help: String = "", parsing: Parsing = .byPosition) {
        kind = parsing == .byPosition ? .positional : .trailing
        text = (valueName, help)
    }

    package init(wrappedValue: Value, _ valueName: String? = nil, _ help: String = "") {
        self.init(valueName, help)
        box = ValueBox(fallback: wrappedValue)
    }

    package var wrappedValue: Value { box.value }

    func parameters(for property: String) -> [Parameter] {
        [box.parameter(kind, name: property.dashed, text)]
    }
}

/// Parameters that several commands share.
@propertyWrapper package struct OptionGroup<Value: ParsableArguments>: GroupDeclaration {
    package let wrappedValue = Value()

    package init() {}

    func parameters(for property: String) -> [Parameter] { wrappedValue.parameters }

    func validate() throws { try wrappedValue.validateWithGroups() }
}

extension OptionGroup: Sendable where Value: Sendable {}

extension String {
    fileprivate var dashed: String {
        map { $0.isUppercase ? "-" + $0.lowercased() : String($0) }.joined()
    }
}
