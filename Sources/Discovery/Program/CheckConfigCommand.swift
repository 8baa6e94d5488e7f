import DiscoveryCommandLine
internal import DiscoveryServer
internal import DiscoveryShared
internal import DiscoveryWire

/// `discovery check-config FILE`: says what `serve` would say about a file, without starting.
struct CheckConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check-config",
        abstract: "Check a configuration file without starting a node.",
        discussion: """
            Use this command before you start a node with a changed file. The command prints every \
            setting in effect as a line of TOML, then "ok". If something is wrong, it prints each \
            problem as a line on stderr instead, and exits with 1.

            EXAMPLE
              $ discovery check-config config/discovery.toml | tail -1
              ok
            """)

    @Argument(help: ArgumentHelp("Configuration file to check.", valueName: "file"))
    var file: String

    @Flag(help: "Print JSON instead of text.")
    var json = false

    mutating func run() throws {
        do throws(ConfigurationProblems) {
            let lines = try Server.check(file: file)
            let tree = JSONTree.record(["ok": .boolean(true), "settings": .texts(lines)])
            for line in json ? [tree.json] : lines + ["ok"] {
                StandardStream.output.write(line: line)
            }
        } catch {
            let problems = error.description.split(separator: "\n").map(String.init)
            let tree = JSONTree.record(["ok": .boolean(false), "problems": .texts(problems)])
            if json { StandardStream.output.write(line: tree.json) }
            StandardStream.error.write(line: error.description)
            throw ExitCode.failure
        }
    }
}
