internal import DiscoveryCommandLine
internal import DiscoveryCommands
internal import DiscoveryServer
internal import DiscoveryWire

/// `discovery token revoke NAME`: takes tokens out of an ACL file.
struct RevokeTokenCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke",
        abstract: "Take a token out of an ACL file.",
        discussion: """
            Use this command when a token has leaked or has been replaced. The name keeps its \
            rights, so discovery token new NAME gives it another token. Copy the file to every \
            node afterwards.

            The file has no dates, so --old keeps the first token of the list. discovery token new \
            --file puts a new token there. If you edit the list in another way, give an ID instead.

            EXAMPLE
              $ discovery token revoke shop-team --old --file auth.toml
              revoked the token 9f86d081 of shop-team in auth.toml
              the token 60303ae2 of shop-team stays valid
            """)

    @Argument("name", "Name of the team or program.") var name: String

    @Argument("id", "ID from discovery token list. Needed only if the name has several tokens.")
    var id: String?

    @Flag("Revoke all tokens of the name but the first in the file.") var old = false

    @Flag("Revoke all tokens of the name.") var all = false

    @Option("path", "ACL file to change.") var file: String

    @Flag("Print the revoked and the kept IDs as JSON.") var json = false

    func validate() throws {
        if [id != nil, old, all].count(where: \.self) > 1 {
            throw ValidationError("Give only one of an ID, --old and --all.")
        }
    }

    func carryOut() throws(CommandFailure) {
        let choice: ACLFile.Choice =
            id.map { .id($0) } ?? (all ? .all : old ? .allButNewest : .only)
        // An edit would take a missing file for an empty one, and blame the name.
        _ = try TokenCommand.explaining { () throws(ConfigurationProblems) in
            try ACLFile(path: file)
        }
        var (ids, kept) = ([String](), [String]())
        try TokenCommand.edit(file) { before throws(ConfigurationProblems) in
            let revoked = try before.revoking(choice, of: name)
            (ids, kept) = (revoked.ids, revoked.kept)
            return revoked.file
        }
        for id in ids { CommandOutput.note("revoked the token \(id) of \(name) in \(file)") }
        for id in kept { CommandOutput.note("the token \(id) of \(name) stays valid") }
        let tree = JSONTree.record(["revoked": .texts(ids), "kept": .texts(kept)])
        if json { try CommandOutput.write(line: tree.json) }
    }
}
