internal import Synchronization

/// A named value: `--env prod` or `--env=prod`. An array takes each repetition of the option.
@propertyWrapper package struct Option<Value: ParameterValue>: Declaration, Sendable {
    private var box = ValueBox(fallback: Value.absent)
    private let name: ParameterName
    private let repetition: Repetition
    private let help: ArgumentHelp

    package init(
        name: ParameterName = .long, repetition: Repetition = .overrides, help: ArgumentHelp = ""
    ) {
        self.name = name
        self.repetition = repetition
        self.help = help
    }

    package init(wrappedValue: Value, name: ParameterName = .long, help: ArgumentHelp = "") {
        self.init(name: name, help: help)
        box = ValueBox(fallback: wrappedValue)
    }

    package var wrappedValue: Value { box.value }

    func parameters(for property: String) -> [Parameter] {
        [box.parameter(.option(repetition), name: name.text(for: property), help: help)]
    }
}

/// A switch: `--json`. A flag that is on by default has an inverse too, like `--no-watch`.
@propertyWrapper package struct Flag: Declaration, Sendable {
    private let box: ValueBox<Bool>
    private let name: ParameterName
    private let help: ArgumentHelp

    package init(wrappedValue: Bool, name: ParameterName = .long, help: ArgumentHelp = "") {
        box = ValueBox(fallback: wrappedValue)
        self.name = name
        self.help = help
    }

    package var wrappedValue: Bool { box.value }

    func parameters(for property: String) -> [Parameter] {
        let name = name.text(for: property)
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
    private let help: ArgumentHelp

    package init(parsing: Parsing = .byPosition, help: ArgumentHelp = "") {
        kind = parsing == .byPosition ? .positional : .trailing
        self.help = help
    }

    package init(wrappedValue: Value, help: ArgumentHelp = "") {
        self.init(help: help)
        box = ValueBox(fallback: wrappedValue)
    }

    package var wrappedValue: Value { box.value }

    func parameters(for property: String) -> [Parameter] {
        [box.parameter(kind, name: ParameterName.long.text(for: property), help: help)]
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
