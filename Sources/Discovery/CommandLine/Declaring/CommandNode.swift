/// A command at its place in the program's tree of commands.
struct CommandNode {
    let type: any ParsableCommand.Type
    /// The words that call the command, beginning with the name of the program.
    let path: [String]
    private let rootType: any ParsableCommand.Type

    var configuration: CommandConfiguration { type.configuration }
    var name: String { configuration.commandName }
    var fullName: String { path.joined(separator: " ") }
    var root: CommandNode { CommandNode(root: rootType) }

    var children: [CommandNode] {
        var types = configuration.subcommands
        if path.count == 1, !types.isEmpty { types.append(HelpCommand.self) }
        return types.map {
            CommandNode(type: $0, path: path + [$0.configuration.commandName], rootType: rootType)
        }
    }

    /// This command and all commands below it, each before its children.
    var subtree: [CommandNode] { [self] + children.flatMap(\.subtree) }

    var declared: [Parameter] { type.init().parameters }

    /// The flags that every command has.
    var builtIn: [Parameter] {
        let version = Parameter(kind: .flag, name: "version", help: "Show the version.")
        let help = Parameter(
            kind: .flag, name: "help", help: "Show help information.", shortName: "h")
        return rootType.configuration.version == nil ? [help] : [version, help]
    }

    /// The options and flags that are offered to a user.
    var offered: [Parameter] { declared.filter(\.isNamed) + builtIn }

    /// Follows the leading words that name subcommands, and returns the other words too.
    func descend(_ words: ArraySlice<String>) -> (node: CommandNode, rest: ArraySlice<String>) {
        children.first { $0.name == words.first }?.descend(words.dropFirst()) ?? (self, words)
    }
}

extension CommandNode {
    init(root: any ParsableCommand.Type) {
        self.init(type: root, path: [root.configuration.commandName], rootType: root)
    }
}

/// `help COMMAND`, which every program with subcommands has. The parser answers it.
struct HelpCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "help", abstract: "Show subcommand help information.")

    @Argument var subcommands: [String] = []
}
