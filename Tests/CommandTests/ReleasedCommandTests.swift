import ArgumentParser
import TestSupport
import Testing

@testable import Discovery
@testable import DiscoveryCommands

@Suite struct ReleasedCommandTests {
    @Test func `every released command line is understood`() throws {
        for words in try Released.rows("commands.txt") {
            #expect(throws: Never.self, "\(words.joined(separator: " "))") {
                let command = try DiscoveryCommand.parseAsRoot(
                    DeprecatedUsage.rewrite(words).arguments)
                let name = try #require(type(of: command).configuration.commandName)
                #expect(words.prefix(2).contains(name))
            }
        }
    }
}
