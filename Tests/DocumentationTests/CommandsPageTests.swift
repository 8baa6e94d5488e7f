import DiscoveryCommandLine
import TestSupport
import Testing

@testable import Discovery
@testable import DiscoveryCommands

@Suite struct CommandsPageTests {
    private let page: ManualPage

    init() throws { page = try ManualPage("docs/reference/commands.md") }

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

    @Test func `the page lists every command, and no other`() throws {
        let rows = try page.rows().dropLast(try page.rows(under: "Environment").count)
        #expect(Set(rows.flatMap { $0[0].codeSpans }) == Set(commands().keys))
    }

    @Test func `every command that reports something takes --json`() {
        let others = commands().filter { !flags(of: $0.value).contains("--json") }.keys
        let lasting = [
            "serve", "run", "forward", "kubernetes import", "mirror consul", "mirror eureka",
        ]
        #expect(Set(others) == Set(lasting + ["xds-bootstrap"]))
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

    @Test func `the exit codes are those of the commands`() {
        let failures: [(CommandFailure, String)] = [
            (.negative(""), "if there is no such app"), (.inconclusive(""), "if no node responds"),
            (.refused(code: 0, message: ""), "if the registry refuses"),
            (.broken(""), "for a wrong file"),
        ]
        let text = page.text.replacing("\n", with: " ")
        for (failure, words) in failures {
            #expect(text.contains("\(failure.exitCode.rawValue) \(words)"))
        }
        #expect(text.contains("\(ExitCode.validationFailure.rawValue) for wrong usage"))
    }
}
