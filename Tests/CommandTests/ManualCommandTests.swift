import DiscoveryCommandLine
import TestSupport
import Testing

@testable import Discovery
@testable import DiscoveryCommands
@testable import DiscoveryPlatform
@testable import DiscoveryServer

/// The commands that the manual types, and the help from which its reference is generated.
@Suite struct ManualCommandTests {
    /// The commands without subcommands, by the words that call them.
    private func commands(of parent: any ParsableCommand.Type = DiscoveryCommand.self)
        -> [String: any ParsableCommand.Type]
    {
        parent.configuration.subcommands.reduce(into: [:]) { all, command in
            let name = command.configuration.commandName
            let children = commands(of: command)
            if children.isEmpty { all[name] = command }
            for (words, child) in children { all["\(name) \(words)"] = child }
        }
    }

    private func flags(in text: some StringProtocol) -> Set<String> {
        Set(String(text).matches(of: /(?:^|\s)(--[a-z][a-z-]*)/).map { String($0.1) })
    }

    /// Only the lines that define options count: the help's examples name other commands' too.
    private func flags(of command: any ParsableCommand.Type) -> Set<String> {
        let lines = command.helpMessage().split(separator: "\n")
        return flags(in: lines.filter { $0.hasPrefix("  -") }.map { $0.prefix(26) }.joined())
    }

    @Test func `every command that reports something takes --json`() {
        let others = commands().filter { !flags(of: $0.value).contains("--json") }.keys
        let lasting = [
            "serve", "run", "forward", "kubernetes import", "mirror consul", "mirror eureka",
        ]
        #expect(Set(others) == Set(lasting + ["init", "xds-bootstrap"]))
    }

    @Test func `every command line in the manual has only flags of its command`() throws {
        let commands = commands()
        // A command ends where the shell's next one, or the program of `run`, begins.
        let call = /(?:^|[ \/])discovery ([a-z][^;|&#]*?)(?= -- |[;|&#]|$)/
        var count = 0
        for page in try ManualPage.all() {
            let typed = page.blocks.filter { ["sh", "console", "ini"].contains($0.language) }
            let lines = typed.flatMap { $0.text.replacing("\\\n", with: "").split(separator: "\n") }
            for line in lines.map(String.init) + page.spans {
                for match in line.matches(of: call) {
                    let words = match.1 + " "
                    if words.hasPrefix("help ") || line.contains(/^(kubectl|alias)\s/) { continue }
                    let name = commands.keys.first { words.hasPrefix($0 + " ") }
                    let command = try #require(commands[name ?? ""], "\(page.path): \(line)")
                    let unknown = flags(in: words).subtracting(flags(of: command))
                    #expect(unknown.isEmpty, "\(page.path): \(line)")
                    count += 1
                }
            }
        }
        #expect(count > 50)
    }

    @Test func `the help has the exit codes of the failures`() throws {
        let failures: [(CommandFailure, String)] = [
            (.negative(""), "no such app"), (.inconclusive(""), "a node does not respond"),
            (.refused(code: 0, message: ""), "refused by the registry"),
            (.broken(""), "a file or setting is wrong"),
        ]
        let text = try #require(commands()["drain"]).helpMessage()
        for (failure, words) in failures {
            #expect(text.contains("\(failure.exitCode.rawValue) \(words)"))
        }
        #expect(text.contains("\(ExitCode.validationFailure.rawValue) wrong usage"))
    }

    @Test func `each flag of serve sets the key that its help names`() throws {
        func settings(_ flags: ConfigurationFlags) throws -> [String: String] {
            let loaded = try Configuration.load(
                file: ConfigurationFile(path: "empty.toml", text: ""), flags: flags,
                environment: ConfigurationEnvironment(["ZONE": "z", "DEPLOY_ENV": "e"]),
                machine: Machine(
                    cores: 8, filesMax: 1 << 20, hostName: "made-up", addresses: ["10.9.9.9"],
                    memoryMegabytes: 8_192))
            return Dictionary(loaded.effective.map { ($0.key, $0.value) }) { $1 }
        }
        let options = ServeCommand.helpMessage().split(separator: "\n  --").dropFirst()
            .map { $0.replacing(/\s+/, with: " ") }
            .filter { $0.contains(/^[a-z]+ </) && !$0.hasPrefix("config ") }
        #expect(options.count > 5)
        for option in options {
            let flag = "--" + option.prefix { $0 != " " }
            let named = try #require(
                option.firstMatch(of: /Overrides (?:\[(\w+)\]|the key) ([A-Za-z_]+)/), "\(flag)")
            let key = [named.1, named.2].compactMap(\.self).joined(separator: ".")
            let words = [flag, flag == "--loops" ? "7" : "10.1.2.3:7"]
            let command = try #require(ServeCommand.parseAsRoot(words) as? ServeCommand)
            #expect(try settings(command.flags)[key] != settings(.none)[key], "\(flag)")
        }
    }
}
