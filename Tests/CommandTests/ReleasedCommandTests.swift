import DiscoveryCommandLine
import DiscoveryWire
import TestSupport
import Testing

@testable import Discovery
@testable import DiscoveryCommands

@Suite struct ReleasedCommandTests {
    /// These mistakes used to print a help, and to end with 0.
    private static let mistakenForHelp = ["help x", "help x split", "fetch -xh", "serve -host a"]

    @Test func `every released command line is understood`() throws {
        for words in try Released.rows("commands.txt") {
            #expect(throws: Never.self, "\(words.joined(separator: " "))") {
                let command = try DiscoveryCommand.parseAsRoot(words)
                let name = type(of: command).configuration.commandName
                #expect(words.prefix(2).contains(name))
            }
        }
    }

    @Test func `unusual and wrong command lines end as they did`() throws {
        for row in try Released.rows("usage.txt") {
            let parsed = Parsed(row.dropFirst(2).map { $0 == "''" ? "" : $0 })
            // `--version` beside other words used to end a command that had not run with 0.
            let isFalseSuccess =
                row[0] == "version" && row.dropFirst(3).contains { $0 != "--version" }
                || Self.mistakenForHelp.contains(row.dropFirst(2).joined(separator: " "))
            let expected = [isFalseSuccess ? "exit-64" : row[0], row[1]]
            #expect([outcome(of: parsed), "\(parsed.warnings.count)"] == expected, "\(row)")
        }
    }

    @Test func `every released parameter keeps its form and its default`() throws {
        let json = Array(try #require(Parsed("--experimental-dump-help").ending?.output).utf8)
        let present = parameters(of: try JSONTree.read(json.span, "the help")["command"])
        #expect(try Set(Released.lines("parameters.txt")).subtracting(present) == [])
    }

    private func outcome(of parsed: Parsed) -> String {
        guard let ending = parsed.ending else { return "runs" }
        guard let output = ending.output else { return "exit-\(ending.code.rawValue)" }
        if let usage = output.firstMatch(of: /\nUSAGE: discovery((?: [a-z][a-z-]*)*)/) {
            return "help" + usage.1.replacing(" ", with: ":")
        }
        if output.hasPrefix("discovery ") { return "version" }
        return output.hasPrefix("{") ? "json" : "script"
    }

    private func parameters(of command: JSONTree) -> [String] {
        let path = (command["superCommands"].items + [command["commandName"]]).map(\.text)
        let own = command["arguments"].items.map { argument in
            let name = argument["preferredName"]["name"].textIfAny ?? argument["valueName"].text
            let count = argument["isRepeating"] == .boolean(true) ? "many" : "one"
            let fallback = argument["defaultValue"].textIfAny.map { [$0] } ?? []
            return (path + [argument["kind"].text, name, count] + fallback).joined(separator: " ")
        }
        return own + command["subcommands"].items.flatMap(parameters)
    }
}
