import DiscoveryCommandLine
import DiscoveryWire
import Testing

@testable import DiscoveryCommands

struct HintTests {
    @Test(arguments: [
        ("stauts", "'status'"), ("deregister a b", "'cancel'"),
        ("set a b --weight 5", "'--meta weight=N'"), ("wait a --version 2", "'--app-version'"),
        ("wait a --version", "'--app-version'"), ("cancel a --version 2", "Unknown option"),
        ("drain a b --for 30 --reason x", "has a unit"), ("wait a --timeout 5", "has a unit"),
        ("wait a -help=3", "'-help"), ("wait a -healthy 3", "'--healthy'"),
        ("cancel a -zone z", "'--zone'"), ("cancel --appid a", "Unknown option '--appid'"),
        ("serve -host a", "'--host'"), ("set a b -weight 5", "'--meta weight=N'"),
        ("fetch -xh", "Unknown option '-xh'"), ("help drian", "'drain'"),
        ("help deregister", "'cancel'"),
        ("register a --version 2 --addr http://h:1", "'--app-version'"),
        ("run a --addr http://h:1 --version=2 -- ls", "'--app-version'"),
        ("run a --addr http://h:1 --drain 500 -- ls", "Unknown option '--drain'"),
        ("watch a --template t --output o --pause 70", "has a unit"),
        ("top --interval 5", "has a unit"),
    ])
    func `a mistake is wrong usage, and gets a hint`(line: String, hint: String) throws {
        let ending = try #require(Parsed(line).ending)
        #expect(ending.code == .validationFailure && ending.error?.contains(hint) == true)
    }

    @Test(arguments: ["-h", "-help", "--help"])
    func `the help is grouped by tasks, without the commands that others cover`(flag: String) throws
    {
        let help = try #require(Parsed(flag).ending?.output)
        let headings = help.matches(of: /\n([A-Z ]+):\n/).map { $0.1.lowercased() }
        let tasks = [
            "run a node", "look", "register", "steer traffic", "run beside a program", "import",
            "back up",
        ]
        #expect(headings == ["options"] + tasks)
        #expect(!help.contains("\n  drains ") && Parsed("drains").command != nil)
        #expect(help.contains("\n  nodes "))
    }

    @Test func `the help of drain leads to the command for a machine`() throws {
        let help = DrainCommand.helpMessage(columns: .max)
        #expect(help.contains("discovery evacuate --machine"))
    }
}
