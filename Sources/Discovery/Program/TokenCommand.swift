internal import ArgumentParser
internal import DiscoveryCommands
internal import DiscoveryServer
internal import DiscoveryShared

/// `discovery token`: the commands for the tokens of clients.
struct TokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Make tokens for ACLs.",
        subcommands: [NewTokenCommand.self])
}

/// `discovery token new NAME`: makes a token for clients.
struct NewTokenCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "new",
        abstract: "Make a token that lets clients write some apps, or read them.",
        discussion: """
            Use this command when the nodes have ACLs ([auth] in the configuration). It \
            prints the token once, on stderr, and the lines for the file of auth.file on stdout. \
            The file holds no secret. Nodes read it again within a second.

            Commands send it if it is in DISCOVERY_TOKEN. Other clients send it in the \
            header Discovery-Token, or as Authorization: Bearer TOKEN.

            EXAMPLE
              $ discovery token new shop-team --write 'prod/shop.*' >> auth.toml
              the token of shop-team, shown only now:
              6b0c…
            """)

    @Argument(help: ArgumentHelp("Name of the team or program.", valueName: "name"))
    var name: String

    @Option(
        help: ArgumentHelp(
            "App it may write, like prod/shop.api or 'prod/shop.*'. Several: repeat the option.",
            valueName: "env/appid"))
    var write: [String] = []

    @Option(
        help: ArgumentHelp(
            """
            App it may read, like --write. Without this option it may read every app. Once this \
            option is used, clients without a token read only what the table [others] lists.
            """,
            valueName: "env/appid"))
    var read: [String] = []

    @Flag(
        name: .customLong("operator"),
        help: "Let it drain any instance, evacuate zones and give any traffic rule.")
    var isOperator = false

    @Option(
        help: ArgumentHelp(
            "First day (UTC) without this ACL, like 2027-06-01.", valueName: "day"))
    var expires: String?

    func carryOut() throws(CommandFailure) {
        do throws(ConfigurationProblems) {
            let made = try Server.makeToken(
                for: name, write: write, read: read, isOperator: isOperator, expires: expires)
            StandardStream.error.write(
                line: "the token of \(name), shown only now:\n\(made.token)")
            StandardStream.output.write(line: made.lines)
        } catch {
            throw .broken(error.description)
        }
    }
}
