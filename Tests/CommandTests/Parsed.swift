import DiscoveryCommandLine

@testable import Discovery

/// What the program makes of a command line: a command to run, or else its ending.
struct Parsed {
    var command: (any ParsableCommand)?
    var ending: Ending?
    let warnings: [String]

    init(_ line: String) { self.init(line.split(separator: " ").map(String.init)) }

    init(_ words: [String]) {
        var warnings: [String] = []
        do {
            var parsed = try DiscoveryCommand.parseAsRoot(words) { warnings.append($0) }
            // A parent of subcommands only asks for its help.
            if !type(of: parsed).configuration.subcommands.isEmpty { try parsed.run() }
            command = parsed
        } catch {
            ending = DiscoveryCommand.ending(of: words, after: error)
        }
        self.warnings = warnings
    }
}
