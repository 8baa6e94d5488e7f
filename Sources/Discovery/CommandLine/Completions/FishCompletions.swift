/// The completion script for fish.
enum FishCompletions {
    static func script(for root: CommandNode) -> String {
        // `help` is skipped, so the words behind it are completed as subcommands.
        let nodes = root.subtree.filter { $0.type != HelpCommand.self }
        return """
            function __\(root.name)_is_at
                set -l commands \(nodes.map { quoted($0.fullName) }.joined(separator: " "))
                set -l found \(root.name)
                for word in (commandline -opc)[2..-1]
                    contains -- "$found $word" $commands; and set found "$found $word"
                end
                test "$found" = "$argv"
            end

            \(nodes.flatMap(rules).joined(separator: "\n"))
            """
    }

    private static func rules(for node: CommandNode) -> [String] {
        var rules = node.children.map {
            "-f -a \($0.name) -d \(quoted($0.configuration.abstract.summary))"
        }
        for option in node.offered {
            var parts = option.longNames.map { "-l \($0)" }
            if let short = option.shortName { parts.append("-s \(short)") }
            if option.kind != .flag { parts.append("-r") }
            if !option.choices.isEmpty {
                parts.append("-f -a \(quoted(option.choices.joined(separator: " ")))")
            }
            parts.append("-d \(quoted(option.help.summary))")
            rules.append(parts.joined(separator: " "))
        }
        let program = node.root.name
        return rules.map { "complete -c \(program) -n '__\(program)_is_at \(node.fullName)' \($0)" }
    }

    private static func quoted(_ text: String) -> String { "'\(text.escaping(#"\'"#))'" }
}
