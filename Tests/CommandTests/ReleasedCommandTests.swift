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
        let present = parameters(of: try JSONTree.read(json.span, "the help"))
        #expect(try Set(Released.lines("parameters.txt")).subtracting(present) == [])
    }

    private func parameters(of command: JSONTree) -> [String] {
        let path = command["path"].items.map(\.text)
        let own = command["parameters"].items.flatMap { parameter in
            let names = parameter["names"].items.map(\.text)
            let count = parameter["repeating"] == .boolean(true) ? "many" : "one"
            // Only the first name has the default, because a second name is the flag's inverse.
            return (names.isEmpty ? [parameter["value"].text] : names).enumerated().map {
                let fallback = $0.offset == 0 ? parameter["default"].text : ""
                return (path + [parameter["kind"].text, $0.element, count, fallback])
                    .filter { !$0.isEmpty }.joined(separator: " ")
            }
        }
        return own + command["subcommands"].items.flatMap(parameters)
    }
}
