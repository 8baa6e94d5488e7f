import DiscoveryCommandLine
import DiscoveryWire
import TestSupport
import Testing

@testable import Discovery
@testable import DiscoveryCommands

@Suite struct ReleasedCommandTests {
    @Test func `every released command line is understood`() throws {
        for words in try Released.rows("commands.txt") {
            #expect(throws: Never.self, "\(words.joined(separator: " "))") {
                let command = try DiscoveryCommand.parseAsRoot(words)
                let name = type(of: command).configuration.commandName
                #expect(words.prefix(2).contains(name))
            }
        }
    }

    @Test func `every released parameter keeps its form and its default`() throws {
        let json = Array(try #require(Parsed("--experimental-dump-help").ending?.output).utf8)
        let present = parameters(of: try JSONTree.read(json.span, "the help")["command"])
        #expect(try Set(Released.lines("parameters.txt")).subtracting(present) == [])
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
