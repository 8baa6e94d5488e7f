internal import DiscoveryCommandLine
internal import DiscoveryCommands
internal import DiscoveryPlatform
internal import DiscoveryServer
internal import DiscoveryWire
import Glibc

/// `discovery token new NAME`: makes a token for clients.
struct NewTokenCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "new",
        abstract: "Make a token that lets clients write some apps, or read them.",
        discussion: """
            Use this command when the nodes have ACLs ([auth] in the configuration). The command \
            prints the token once, on stderr. With --file it adds the token to the ACL file \
            (auth.file), beside any earlier token of that name. Otherwise it prints the lines for \
            that file on stdout. The ACL file holds no secret, and nodes read it again within a \
            second of a change.

            The commands send the token that is in DISCOVERY_TOKEN. Other clients send the token \
            in the header Discovery-Token, or as Authorization: Bearer TOKEN.

            EXAMPLE
              $ discovery token new shop-team --write 'prod/shop.*' --file auth.toml
              the token of shop-team, shown only now:
              6b0c…
            """)

    @Argument("name", "Name of the team or program.") var name: String

    @Option(
        "env/appid",
        "App that the token may write, like prod/shop.api or 'prod/shop.*'. May be repeated.")
    var write: [String] = []

    @Option(
        "env/appid",
        """
        App that the token may read, in the same form as --write. With '*', or without this \
        option, the token may read every app. Once any token is limited to some apps, clients \
        without a token may read only the apps in the ACL file's table [others].
        """)
    var read: [String] = []

    @Flag(
        "Let the token drain any instance, evacuate zones and set any traffic rule.",
        name: "operator")
    var isOperator = false

    @Option("day", "First day (UTC) on which the token no longer works, like 2027-06-01.")
    var expires: String?

    @Option("path", "ACL file to add the token to.") var file: String?

    @Flag("Print the token and the lines as JSON, on stdout.") var json = false

    func validate() throws { if file == "" { throw ValidationError("--file needs a path.") } }

    func carryOut() throws(CommandFailure) {
        let made = try TokenCommand.explaining { () throws(ConfigurationProblems) in
            try NewToken(
                for: name, write: write, read: read, isOperator: isOperator, expires: expires)
        }
        if let file {
            try TokenCommand.edit(file) { old throws(ConfigurationProblems) in
                try old.adding(made)
            }
        } else {
            for warning in made.warnings { CommandOutput.note("warning: \(warning)") }
        }
        // The command has to outlive a reader that has gone, to take the token out again.
        signal(SIGPIPE, SIG_IGN)
        do {
            try show(made)
        } catch {
            // `revoke --old` would keep this token, which nobody has.
            guard let file else { throw error }
            try TokenCommand.edit(file) { added throws(ConfigurationProblems) in
                try added.revoking(.id(made.id), of: name).file
            }
            throw error
        }
    }

    private func show(_ made: NewToken) throws(CommandFailure) {
        if json {
            let tree = JSONTree.record([
                "name": .text(name), "token": .text(made.token), "lines": .text(made.lines),
            ])
            return try CommandOutput.write(line: tree.json)
        }
        try CommandOutput.write(
            line: "the token of \(name), shown only now:\n\(made.token)", to: .error)
        if file == nil { try CommandOutput.write(line: made.lines) }
    }
}
