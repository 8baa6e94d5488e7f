internal import DiscoveryWire

/// A command line that asks for a text about the program, and runs no command.
enum TextRequest: Error {
    case help
    case helpAbout([String])
    case version(String)
    case description
    case manual
    case completions(CompletionShell)

    /// Nil if no option is a built-in flag.
    init?(_ options: [OptionWord], at node: CommandNode) {
        let names = Set(options.map(\.name))
        if options.contains(where: \.asksForHelp) {
            self = .help
        } else if names.contains("--experimental-dump-help") {
            self = .description
        } else if names.contains("--version"), let version = node.root.configuration.version {
            self = .version(version)
        } else if names.contains("--generate-manual"), node.path.count == 1 {
            self = .manual
        } else {
            return nil
        }
    }

    func text(about node: CommandNode, columns: Int) -> String {
        switch self {
        case .help: HelpPage(node: node, columns: columns).text
        case .helpAbout(let words):
            HelpPage(node: node.root.descend(words[...]).node, columns: columns).text
        case .version(let version): version
        case .description: CommandDescription.tree(of: node).json
        case .manual: ManPage.text(of: node)
        case .completions(let shell): shell.script(for: node.root)
        }
    }
}
