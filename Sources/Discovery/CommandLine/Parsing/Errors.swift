internal import DiscoveryWire

/// Ends the program with this code, and without a message.
package struct ExitCode: Error, Equatable {
    package let rawValue: Int32

    package static let success = ExitCode(0)
    package static let failure = ExitCode(1)
    /// `EX_USAGE` of sysexits.h.
    package static let validationFailure = ExitCode(64)

    package init(_ code: Int32) { rawValue = code }
}

/// Wrong usage. The program prints the message and the command's synopsis, and exits with 64.
package struct ValidationError: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ message: String) { description = message }
}

extension ValidationError {
    static func missing(_ parameter: Parameter) -> Self {
        Self("Missing expected argument '\(parameter.synopsis)'", about: parameter)
    }

    static func missingValue(of parameter: Parameter) -> Self {
        Self("Missing value for '\(parameter.label)'", about: parameter)
    }

    static func invalid(_ value: String, for parameter: Parameter) -> Self {
        let problem = "The value \(quoted(value)) is invalid for '\(parameter.label)'"
        return Self(
            problem + (parameter.form.isEmpty ? "" : ": \(parameter.form)"), about: parameter)
    }

    static func needless(_ value: String, of flag: String) -> Self {
        Self("The flag '\(flag)' takes no value, but is given \(quoted(value))")
    }

    static func unknown(option: String, among known: [String]) -> Self {
        Self("Unknown option \(quoted(option))" + hint(for: option, among: known))
    }

    static func unexpected(_ word: String, commands: [String]) -> Self {
        Self("Unexpected argument \(quoted(word))" + hint(for: word, among: commands))
    }

    static func unknown(_ word: String, meaning meant: String) -> Self {
        let kind = word.hasPrefix("-") ? "Unknown option" : "Unexpected argument"
        return Self("\(kind) \(quoted(word)). Did you mean '\(meant)'?")
    }

    private init(_ problem: String, about parameter: Parameter) {
        let help = parameter.explanation
        self.init(problem + (help.isEmpty ? "" : "\nHelp:  \(parameter.label)  \(help)"))
    }

    private static func quoted(_ word: String) -> String { "'\(Message.shown(word))'" }

    /// Names what the word abbreviates or misspells, however many dashes the word has.
    private static func hint(for word: String, among known: [String]) -> String {
        func bare(_ name: String) -> Substring { name.drop { $0 == "-" } }
        let typed = bare(word)
        guard !typed.isEmpty else { return "" }
        let meant =
            known.filter { bare($0).hasPrefix(typed) }.min { $0.count < $1.count }
            ?? known.first { bare($0).sorted() == typed.sorted() }
            ?? Spelling.nearest(to: word, among: known)
        return meant.map { ". Did you mean '\($0)'?" } ?? ""
    }
}
