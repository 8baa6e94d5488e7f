/// Makes a command from the words behind its name.
struct Parser {
    let node: CommandNode
    let warn: (String) -> Void

    /// Throws a `TextRequest` if the words ask for a text instead, and a `ValidationError` if they
    /// are wrong.
    func parse(_ arguments: ArraySlice<String>) throws -> any ParsableCommand {
        if let shell = try CompletionShell.requested(in: arguments) {
            throw TextRequest.completions(shell)
        }
        let command = node.type.init()
        let parameters = command.parameters
        let words = try Words(arguments, parameters: parameters)
        try checkRepetitions(in: words, of: parameters)

        let (positioned, surplus) = position(words, among: parameters)
        let assignments = words.assignments + positioned
        for (parameter, value) in assignments where !parameter.assign(value) {
            throw ValidationError.invalid(value, for: parameter)
        }

        // `help fetch --help` is still about `fetch`.
        let undeclared = words.undeclared.filter { !(command is HelpCommand && $0.asksForHelp) }
        // Beside other words, `--version` would report the success of a command that has not run.
        let isAlone = arguments.elementsEqual(["--version"])
        let requests = undeclared.filter { $0.name != "--version" || isAlone }
        if let request = TextRequest(requests, at: node) { throw request }
        try checkLeftovers(options: undeclared, values: surplus, firstWord: arguments.first)
        for parameter in parameters where parameter.isRequired {
            guard assignments.contains(where: { $0.parameter.label == parameter.label }) else {
                throw ValidationError.missing(parameter)
            }
        }
        if let help = command as? HelpCommand {
            try checkTopic(help.subcommands.first)
            throw TextRequest.helpAbout(help.subcommands)
        }
        try command.validateWithGroups()
        return command
    }

    private func checkTopic(_ topic: String?) throws(ValidationError) {
        let commands = node.root.children.map(\.name)
        guard let topic, !commands.contains(topic) else { return }
        if let meant = node.root.configuration.hints[topic] {
            throw .unknown(topic, meaning: meant)
        }
        throw .unexpected(topic, commands: commands)
    }

    private func checkRepetitions(in words: Words, of parameters: [Parameter]) throws {
        for parameter in parameters where !parameter.isRepeating {
            guard case .option(let repetition) = parameter.kind else { continue }
            let values = words.assignments.filter { $0.parameter.name == parameter.name }
            guard Set(values.map(\.value)).count > 1 else { continue }
            let problem = "--\(parameter.name) takes one value, but is given twice."
            if repetition == .refused { throw ValidationError(problem) }
            warn("\(problem) The last value counts.")
        }
    }

    /// Deals the values out to the positional parameters.
    private func position(
        _ words: Words, among parameters: [Parameter]
    ) -> (assignments: [(parameter: Parameter, value: String)], surplus: ArraySlice<String>) {
        var values = words.values[...]
        var assignments: [(parameter: Parameter, value: String)] = []
        if let parameter = parameters.first(where: { $0.kind == .trailing }) {
            assignments = words.trailing.map { (parameter, $0) }
        } else {
            values += words.trailing
        }
        for parameter in parameters where parameter.kind == .positional {
            let taken = parameter.isRepeating ? values : values.prefix(1)
            assignments += taken.map { (parameter, $0) }
            values.removeFirst(taken.count)
        }
        return (assignments, values)
    }

    private func checkLeftovers(
        options: [OptionWord], values: ArraySlice<String>, firstWord: String?
    ) throws(ValidationError) {
        let word = values.first == firstWord ? firstWord : options.first?.name
        let hints = node.type.configuration.hints
        if let word, let meant = hints[word] ?? hints["-" + word] {
            throw .unknown(word, meaning: meant)
        }
        // Behind a mistyped subcommand, every option is unknown.
        if let value = values.first, value == firstWord {
            throw .unexpected(value, commands: node.children.map(\.name))
        }
        // Behind an unknown option, the option's value is left over.
        if let option = options.first {
            let known = (node.declared + node.builtIn).flatMap(\.longNames).map { "--\($0)" }
            let isVersion = option.name == "--version" && known.contains("--app-version")
            if isVersion { throw .unknown(option.name, meaning: "--app-version") }
            throw .unknown(option: option.name, among: known.filter { $0 != option.name })
        }
        if let value = values.first { throw .unexpected(value, commands: []) }
    }
}
