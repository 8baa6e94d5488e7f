/// What happens if an option that takes one value is given two different values.
package enum Repetition: Sendable {
    /// The last value counts, with a warning. A script can then override its own default.
    case overrides
    case refused
}

/// One declared property, as the parser, the help and the completions see it.
struct Parameter {
    enum Kind: Equatable {
        case flag
        case option(Repetition)
        case positional
        /// All words behind `--`.
        case trailing
    }

    let kind: Kind
    let name: String
    let help: String
    /// What the help calls the value; empty for a flag.
    var valueName = ""
    var shortName: String?
    /// The name that turns a flag off.
    var inverseName: String?
    var isRequired = false
    var isRepeating = false
    var defaultValue = ""
    var choices: [String] = []
    var form = ""
    /// Gives the property a value, and returns false if the value is invalid. A flag gets the name
    /// that was typed.
    var assign: (String) -> Bool = { _ in true }

    var isNamed: Bool { kind != .positional && kind != .trailing }
    var longNames: [String] { isNamed ? [name, inverseName].compactMap(\.self) : [] }

    /// The words that name this parameter, like `-h` and `--help`.
    var spellings: [String] { (shortName.map { ["-\($0)"] } ?? []) + longNames.map { "--\($0)" } }

    /// Like `--env <name>`.
    var label: String {
        switch kind {
        case .flag: spellings.joined(separator: inverseName == nil ? ", " : "/")
        case .option: "--\(name) <\(valueName)>"
        case .positional, .trailing: "<\(valueName)>"
        }
    }

    /// Like `[--node <host:port> ...]`.
    var synopsis: String {
        let text = (kind == .trailing ? "-- " : "") + label + (isRepeating ? " ..." : "")
        return isRequired ? text : "[\(text)]"
    }

    /// The help, followed by the choices and the default.
    var explanation: String {
        var notes: [String] = []
        if !choices.isEmpty { notes.append("values: \(choices.joined(separator: ", "))") }
        if !defaultValue.isEmpty { notes.append("default: \(defaultValue)") }
        return help + (notes.isEmpty ? "" : " (\(notes.joined(separator: "; ")))")
    }
}
