import DiscoveryCommandLine

/// A program with every kind of declaration.
struct Tool: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tool", abstract: "Does things.", version: "tool 1", subcommands: [Send.self])

    /// Nil if the words give a command.
    static func ending(_ words: [String], columns: Int = 80) -> Ending? {
        do {
            _ = try parseAsRoot(words)
            return nil
        } catch {
            return ending(of: words, after: error, columns: columns)
        }
    }
}

struct Send: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "send", abstract: "Sends files.", discussion: ".so it's a-b \\ …")

    enum Speed: String, ExpressibleByArgument, CaseIterable { case slow, fast }

    struct Limits: ParsableArguments {
        @Option("retries", "How often a file is sent again after the first attempt has failed.")
        var retries = 3

        func validate() throws { if retries > 99 { throw ValidationError("Too many retries.") } }
    }

    @Argument("target", "Receiver.") var target: String
    @Argument var files: [String] = []
    @Option(name: "as") var user: String?
    @Option("a-very-long-name", "A label.") var tag: [String] = []
    @Option("speed", "Pace.") var speed = Speed.slow
    @OptionGroup var limits: Limits
    @Flag var dryRun = false
    @Flag("Compare.") var verify = true
}
