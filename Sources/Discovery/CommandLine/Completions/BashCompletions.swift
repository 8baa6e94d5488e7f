/// The completion script for bash. The script does not need the package bash-completion.
enum BashCompletions {
    static func script(for root: CommandNode) -> String {
        // `help` is skipped, so the words behind it are completed as subcommands.
        let nodes = root.subtree.filter { $0.type != HelpCommand.self }
        return """
            _\(root.name)() {
                local command=\(root.name) current=$2 previous=$3 word options values=
                COMPREPLY=()
                for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
                    case "$command $word" in
                    "$command --") return ;;
                    \(nodes.map { "'\($0.fullName)'" }.joined(separator: " | ")))
                        command+=" $word" ;;
                    esac
                done
                # bash splits --name=value into three words.
                [[ $previous != = ]] || previous=${COMP_WORDS[COMP_CWORD - 2]}
                case $command in
            \(nodes.map(branch).joined(separator: "\n"))
                esac
                [[ $current != -* ]] || values=$options
                mapfile -t COMPREPLY < <(compgen -W "$values" -- "$current")
            }
            complete -o default -F _\(root.name) \(root.name)
            """
    }

    private static func branch(for node: CommandNode) -> String {
        func list(_ words: [String]) -> String { "'\(words.joined(separator: " "))'" }
        var lines = [
            "    '\(node.fullName)')", "options=\(list(node.offered.flatMap(\.spellings)))",
        ]
        if !node.children.isEmpty { lines.append("values=\(list(node.children.map(\.name)))") }
        for option in node.offered where !option.choices.isEmpty {
            lines.append("[[ $previous != --\(option.name) ]] || values=\(list(option.choices))")
        }
        return lines.joined(separator: "\n        ") + " ;;"
    }
}
