import DiscoveryCommandLine
import Testing

@testable import Discovery
@testable import DiscoveryCommands

@Suite struct DeprecatedUsageTests {
    private static let run = "run a --addr http://h:1"

    private func words(_ line: String) -> [String] { line.split(separator: " ").map(String.init) }

    private func parse<Command: ParsableCommand>(
        _ line: String, as _: Command.Type
    ) throws -> (command: Command, warnings: [String]) {
        let parsed = Parsed(line)
        return (try #require(parsed.command as? Command), parsed.warnings)
    }

    @Test(arguments: [("--version 2", "2"), ("--version=2", "2"), ("--version=-rc", "-rc")])
    func `--version with a value is the version of the app`(_ flag: String, _ value: String) throws
    {
        let warning = "--version \(value) is deprecated; use --app-version \(value)"
        let register = try parse("register a \(flag) --addr http://h:1", as: RegisterCommand.self)
        #expect(register.command.registration.version == value && register.warnings == [warning])
        let run = try parse("\(Self.run) \(flag) -- ls", as: RunCommand.self)
        #expect(run.command.registration.version == value && run.warnings == [warning])
    }

    @Test func `bare numbers keep the units that they had`() throws {
        let run = try parse("\(Self.run) --drain 500 -- ls", as: RunCommand.self)
        #expect(run.command.grace.milliseconds == 500)
        #expect(run.warnings == ["--drain 500 is deprecated; use --grace 500ms"])
        let watch = try parse("watch a --template t --output o --pause 70", as: WatchCommand.self)
        #expect(watch.command.pause?.milliseconds == 70)
        #expect(watch.warnings == ["--pause 70 is deprecated; use --pause 70ms"])
        let top = try parse("top --interval=5", as: TopCommand.self)
        #expect(top.command.interval.milliseconds == 5_000)
        #expect(top.warnings == ["--interval 5 is deprecated; use --interval 5s"])
    }

    @Test(arguments: ["--drain 500 --grace 3s", "--grace=3s --drain=500"])
    func `the new flag wins over the old one, in any order`(_ flags: String) throws {
        let run = try parse("\(Self.run) \(flags) -- ls", as: RunCommand.self)
        #expect(run.command.grace.milliseconds == 3_000)
        #expect(run.warnings == ["--drain is deprecated, and ignored because --grace is given too"])
    }

    @Test func `the arguments of the program are neither rewritten nor looked at`() throws {
        let program = "ls --drain 7 --version 2 --grace 1s -- --drain=8"
        let run = try parse("\(Self.run) --drain 500 -- \(program)", as: RunCommand.self)
        #expect(run.command.program == words(program))
        #expect(run.command.grace.milliseconds == 500 && run.command.registration.version.isEmpty)
        #expect(run.warnings.count == 1)
    }

    @Test(arguments: [
        "", "--version", "register --version", "register --version --json", "fetch --version 2",
        "run --version -- ls", "top --interval 5s", "watch a --pause 0", "run --grace 2 -- ls",
    ])
    func `a command line without an old spelling gets no warning`(_ line: String) {
        #expect(Parsed(line).warnings.isEmpty)
    }

    @Test(arguments: [
        "\(run) --drain 600001 -- ls", "\(run) --drain=-1 -- ls", "\(run) --drain x -- ls",
        "\(run) --drain -- ls", "top --interval 0", "top --interval 3601",
        "top --interval 9223372036854775807", "watch a --template t --output o --pause 60001",
    ])
    func `a value that was wrong is still wrong usage`(_ line: String) {
        #expect(Parsed(line).ending?.code == .validationFailure)
    }
}
