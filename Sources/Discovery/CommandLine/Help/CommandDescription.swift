internal import DiscoveryWire

/// The JSON of `--experimental-dump-help`, from which the manual's generator writes the reference.
enum CommandDescription {
    static func tree(of node: CommandNode) -> JSONTree {
        .record([
            "path": .texts(node.path),
            "abstract": .text(node.configuration.abstract),
            "discussion": .text(node.configuration.discussion),
            "parameters": .list(node.declared.map { tree(of: $0) }),
            "subcommands": .list(node.children.map { tree(of: $0) }),
        ])
    }

    private static func tree(of parameter: Parameter) -> JSONTree {
        let kind = parameter.kind == .flag ? "flag" : parameter.isNamed ? "option" : "positional"
        return .record([
            "kind": .text(kind),
            "names": .texts(parameter.longNames),
            "value": .text(parameter.valueName),
            "abstract": .text(parameter.help),
            "default": .text(parameter.defaultValue),
            "required": .boolean(parameter.isRequired),
            "repeating": .boolean(parameter.isRepeating),
        ])
    }
}
