internal import DiscoveryCommandLine
internal import DiscoveryCommands
internal import DiscoveryServer

/// `discovery token`: the commands for the tokens of clients.
struct TokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Make, list and revoke tokens for ACLs.",
        subcommands: [NewTokenCommand.self, ListTokensCommand.self, RevokeTokenCommand.self])

    /// Writes the changed ACL file, and then prints the warnings about the change.
    static func edit(_ path: String, _ change: (ACLFile) throws(ConfigurationProblems) -> ACLFile)
        throws(CommandFailure)
    {
        var notes: [String] = []
        try FileEdit.change(path) { text throws(CommandFailure) in
            try explaining { () throws(ConfigurationProblems) in
                let old = try ACLFile(path: path, text: text)
                let new = try change(old)
                if text.isEmpty { notes.append("\(path) was new or empty") }
                notes += new.warnings(since: old).map { "warning: \($0)" }
                return new.text
            }
        }
        for note in notes { CommandOutput.note(note) }
    }

    static func explaining<Value>(_ make: () throws(ConfigurationProblems) -> Value)
        throws(CommandFailure) -> Value
    {
        do { return try make() } catch { throw .broken(error.description) }
    }
}
