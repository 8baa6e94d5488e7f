/// The completion script for zsh. The script works in a folder of `fpath`, and with `source`.
enum ZshCompletions {
    static func script(for root: CommandNode) -> String {
        """
        #compdef \(root.name)

        \(root.subtree.map(function).joined(separator: "\n\n"))

        if [[ $zsh_eval_context[-1] == loadautofunc ]]; then
            \(name(of: root)) "$@"
        else
            compdef \(name(of: root)) \(root.name)
        fi
        """
    }

    private static func name(of node: CommandNode) -> String {
        node.path.map { "_\($0)" }.joined()
    }

    private static func function(for node: CommandNode) -> String {
        let function = name(of: node)
        if node.type == HelpCommand.self { return "\(function)() { \(name(of: node.root)) }" }
        let options = list(node.offered.flatMap(specifications))
        if node.children.isEmpty {
            return "\(function)() {\n    _arguments -S : \(options) '*:argument:_files'\n}"
        }
        let commands = list(node.children.map { "\($0.name):\($0.configuration.abstract.summary)" })
        return """
            \(function)() {
                local -a subcommands=(\(commands))
                if (( CURRENT > 2 )); then
                    shift words
                    (( CURRENT-- ))
                    (( $+functions[\(function)_$words[1]] )) && \(function)_$words[1]
                elif [[ $PREFIX == -* ]]; then
                    _arguments : \(options)
                else
                    _describe subcommand subcommands
                fi
            }
            """
    }

    private static func specifications(of option: Parameter) -> [String] {
        let help = "[\(option.help.summary.escaping(#"\[]:"#))]"
        if option.kind == .flag { return option.spellings.map { $0 + help } }
        let name = (option.isRepeating ? "*--" : "--") + option.name
        let choices = option.choices.joined(separator: " ")
        let action = choices.isEmpty ? "_files" : "(\(choices))"
        return ["\(name)=\(help):\(option.valueName.escaping(":")):\(action)"]
    }

    /// The words in single quotes, each on a line of its own.
    private static func list(_ words: [String]) -> String {
        words.map { "\\\n        '\($0.replacing("'", with: #"'\''"#))'" }.joined(separator: " ")
    }
}
