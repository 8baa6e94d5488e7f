/// A word that begins with a dash, split at its first equals sign.
struct OptionWord {
    /// The name with its dashes.
    let name: String
    let attached: String?

    /// Nil for a value. A single dash is a value, and usually stands for the standard input.
    init?(_ word: String) {
        guard word.hasPrefix("-"), word != "-" else { return nil }
        let sign = word.firstIndex(of: "=")
        name = String(word[..<(sign ?? word.endIndex)])
        attached = sign.map { String(word[$0...].dropFirst()) }
    }

    /// In every release, `--name=` means `--name`. An empty value needs a word of its own.
    var value: String? { attached == "" ? nil : attached }

    /// Any other word with one dash is a mistyped option, and must not end a script's step with 0.
    var asksForHelp: Bool { ["-h", "--help"].contains(name) || name == "-help" && attached == nil }
}

/// The words of one command, sorted by their roles. No value is interpreted yet.
struct Words {
    /// A declared option with its value, or a declared flag with the name that was typed.
    private(set) var assignments: [(parameter: Parameter, value: String)] = []
    /// Built-in flags and mistakes.
    private(set) var undeclared: [OptionWord] = []
    private(set) var values: [String] = []
    /// The words behind the first `--`.
    let trailing: ArraySlice<String>

    init(_ words: ArraySlice<String>, parameters: [Parameter]) throws(ValidationError) {
        var rest = words.prefix { $0 != "--" }
        trailing = words[rest.endIndex...].dropFirst()
        let named = Dictionary(
            uniqueKeysWithValues: parameters.flatMap { one in one.spellings.map { ($0, one) } })
        while let word = rest.popFirst() {
            guard let option = OptionWord(word) else {
                values.append(word)
                continue
            }
            if let parameter = named[option.name] {
                assignments.append((parameter, try rest.popValue(of: option, for: parameter)))
            } else {
                undeclared.append(option)
            }
        }
    }
}

extension ArraySlice<String> {
    /// Removes and returns the next word, unless the word is an option.
    mutating func popValue() -> String? { first.flatMap(OptionWord.init) == nil ? popFirst() : nil }

    fileprivate mutating func popValue(
        of option: OptionWord, for parameter: Parameter
    ) throws(ValidationError) -> String {
        if parameter.kind == .flag {
            if let value = option.value { throw .needless(value, of: option.name) }
            return option.name
        }
        guard let value = option.value ?? popValue() else { throw .missingValue(of: parameter) }
        return value
    }
}
