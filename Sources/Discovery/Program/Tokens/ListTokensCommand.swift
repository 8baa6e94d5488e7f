internal import DiscoveryCommandLine
internal import DiscoveryCommands
internal import DiscoveryServer
internal import DiscoveryWire

/// `discovery token list`: shows the tokens of an ACL file.
struct ListTokensCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List the tokens of an ACL file, with their rights.",
        discussion: """
            Use this command to find a token that you want to revoke. The tokens of a name are in \
            the order of the file. A token's ID is the first eight digits of its SHA-256 hash.

            EXAMPLE
              $ discovery token list --file auth.toml
              NAME       ID        WRITE        READ  OPERATOR  EXPIRES
              shop-team  9f86d081  prod/shop.*  *     no        -
            """)

    @Option("path", "ACL file to read.") var file: String

    @Flag("Print JSON instead of text.") var json = false

    func carryOut() throws(CommandFailure) {
        let entries = try TokenCommand.explaining { () throws(ConfigurationProblems) in
            try ACLFile(path: file).entries
        }
        if json {
            let tokens = entries.map { entry in
                JSONTree.record([
                    "name": .text(entry.name), "id": .text(entry.id), "write": .texts(entry.write),
                    "read": .texts(entry.read), "operator": .boolean(entry.isOperator),
                    "expires": .text(entry.expires ?? ""),
                ])
            }
            return try CommandOutput.write(line: JSONTree.record(["tokens": .list(tokens)]).json)
        }
        func cell(_ apps: [String]) -> String { apps.isEmpty ? "-" : apps.joined(separator: ",") }
        var table = TextTable("NAME", "ID", "WRITE", "READ", "OPERATOR", "EXPIRES")
        for entry in entries {
            table.add(
                entry.name, entry.id, cell(entry.write), cell(entry.read),
                entry.isOperator ? "yes" : "no", entry.expires ?? "-")
        }
        try CommandOutput.show(table.lines)
    }
}
