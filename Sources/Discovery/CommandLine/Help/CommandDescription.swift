internal import DiscoveryWire

/// The JSON of `--experimental-dump-help`, in the format that the tools of Swift Argument Parser
/// read.
enum CommandDescription {
    static func json(of node: CommandNode) -> String {
        JSONTree.record(["serializationVersion": .integer(0), "command": tree(of: node)]).json
    }

    private static func tree(of node: CommandNode) -> JSONTree {
        record([
            "commandName": .text(node.name),
            "abstract": .text(node.configuration.abstract),
            "discussion": .text(node.configuration.discussion),
            "shouldDisplay": .boolean(true),
            "superCommands": .texts(node.path.dropLast()),
            "arguments": .list((node.declared + node.builtIn).flatMap(entries)),
            "subcommands": .list(node.children.map { tree(of: $0) }),
        ])
    }

    /// The inverse of a flag is an entry of its own.
    private static func entries(of parameter: Parameter) -> [JSONTree] {
        let inverse = parameter.inverseName.map {
            Parameter(kind: .flag, name: $0, help: parameter.help)
        }
        return [parameter, inverse].compactMap(\.self).map(entry)
    }

    private static func entry(of parameter: Parameter) -> JSONTree {
        let kind =
            switch parameter.kind {
            case .flag: "flag"
            case .option: "option"
            case .positional, .trailing: "positional"
            }
        let choices = JSONTree.texts(parameter.choices)
        var members: [String: JSONTree] = [
            "kind": .text(kind),
            "abstract": .text(parameter.help.abstract),
            "valueName": .text(parameter.valueName),
            "defaultValue": .text(parameter.defaultValue),
            "shouldDisplay": .boolean(!parameter.help.isHidden),
            "isOptional": .boolean(!parameter.isRequired),
            "isRepeating": .boolean(parameter.isRepeating),
            "parsingStrategy": .text(parameter.kind == .trailing ? "postTerminator" : "default"),
            "allValues": choices,
            "completionKind": record(["list": record(["values": choices])]),
        ]
        if parameter.isNamed {
            let long = record(["kind": .text("long"), "name": .text(parameter.name)])
            let short = parameter.shortName.map {
                record(["kind": .text("short"), "name": .text($0)])
            }
            members["names"] = .list([short, long].compactMap(\.self))
            members["preferredName"] = long
        }
        return record(members)
    }

    /// The format leaves empty members out.
    private static func record(_ members: [String: JSONTree]) -> JSONTree {
        .record(members.filter { ![.text(""), .list([]), .object([])].contains($0.value) })
    }
}
