internal import DiscoveryPlatform

/// A shell that `--generate-completion-script` supports. Each script completes subcommands, options
/// and their choices, and offers file names for any other value.
enum CompletionShell: String, CaseIterable {
    case bash, zsh, fish

    private static let option = "--generate-completion-script"

    /// The shell that the words ask for. Without a value, the option means the login shell.
    static func requested(in words: ArraySlice<String>) throws(ValidationError) -> Self? {
        var rest = words.prefix { $0 != "--" }.drop { OptionWord($0)?.name != option }
        guard let word = rest.popFirst().flatMap(OptionWord.init) else { return nil }
        let login = Environment["SHELL"]?.split(separator: "/").last.map(String.init)
        guard let shell = Self(rawValue: word.value ?? rest.popValue() ?? login ?? "") else {
            let names = allCases.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("\(option) needs one of these shells: \(names).")
        }
        return shell
    }

    func script(for root: CommandNode) -> String {
        switch self {
        case .bash: BashCompletions.script(for: root)
        case .zsh: ZshCompletions.script(for: root)
        case .fish: FishCompletions.script(for: root)
        }
    }
}

extension String {
    /// The first sentence, which fits into a shell's menu.
    var summary: String { String(split(separator: ". ").first ?? "") }

    /// The text with a backslash before each of the `special` characters.
    func escaping(_ special: String) -> String {
        map { special.contains($0) ? "\\\($0)" : String($0) }.joined()
    }
}
