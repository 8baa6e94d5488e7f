/// A struct whose properties declare a part of a command line, with `@Option`, `@Flag`, `@Argument`
/// and `@OptionGroup`.
package protocol ParsableArguments: SendableMetatype {
    init()

    /// Throws a `ValidationError` if the values do not fit together. Groups are validated first.
    func validate() throws
}

extension ParsableArguments {
    package func validate() throws {}
}

/// A program or a subcommand. A command has either subcommands, or parameters and `run()`.
package protocol ParsableCommand: ParsableArguments {
    static var configuration: CommandConfiguration { get }

    mutating func run() throws
}

/// The name of a command, its help texts, and its subcommands.
package struct CommandConfiguration: Sendable {
    package let commandName: String
    let abstract: String
    let discussion: String
    /// What `--version` prints. Only the program's own configuration has a version.
    package let version: String?
    let groups: [CommandGroup]
    /// Words that people try as a subcommand or an option, and what they mean.
    let hints: [String: String]

    package init(
        commandName: String, abstract: String, discussion: String = "", version: String? = nil,
        subcommands: [any ParsableCommand.Type] = [], groupedSubcommands: [CommandGroup] = [],
        hints: [String: String] = [:]
    ) {
        self.commandName = commandName
        self.abstract = abstract
        self.discussion = discussion
        self.version = version
        groups = [CommandGroup(name: nil, subcommands: subcommands)] + groupedSubcommands
        self.hints = hints
    }

    package var subcommands: [any ParsableCommand.Type] { groups.flatMap(\.subcommands) }
}

/// Subcommands that share a heading in the help.
package struct CommandGroup: Sendable {
    let name: String?
    let subcommands: [any ParsableCommand.Type]
    /// False for commands that work, but that the help leaves out because others cover them.
    let isListed: Bool

    package init(name: String?, subcommands: [any ParsableCommand.Type], isListed: Bool = true) {
        self.name = name
        self.subcommands = subcommands
        self.isListed = isListed
    }
}
