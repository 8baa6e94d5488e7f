import DiscoveryCommandLine
internal import DiscoveryCommands
internal import DiscoveryServer
internal import DiscoveryWire

/// `discovery check-config FILE`: says what `serve` would say about a file, without starting.
struct CheckConfigCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "check-config",
        abstract: "Check a configuration file without starting a node.",
        discussion: """
            Use this command before you start a node with a changed file. The command prints every \
            setting in effect as a line of TOML, then "ok". If something is wrong, or a node would \
            ignore a scheduler file, it prints each problem as a line on stderr instead, and exits \
            with 1.

            EXAMPLE
              $ discovery check-config config/discovery.toml | tail -1
              ok
            """)

    @Argument("file", "Configuration file to check.") var file: String

    @Flag("Print JSON instead of text.") var json = false

    func carryOut() throws(CommandFailure) {
        let lines: [String]
        do {
            lines = try Server.check(file: file)
        } catch {
            let problems = error.description.split(separator: "\n").map(String.init)
            let tree = JSONTree.record(["ok": .boolean(false), "problems": .texts(problems)])
            if json { try CommandOutput.write(line: tree.json) }
            throw .negative(error.description)
        }
        let tree = JSONTree.record(["ok": .boolean(true), "settings": .texts(lines)])
        for line in json ? [tree.json] : lines + ["ok"] { try CommandOutput.write(line: line) }
    }
}
