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
    ])
    func `a mistake is wrong usage, and gets a hint`(line: String, hint: String) throws {
        let ending = try #require(Parsed(line).ending)
        #expect(ending.code == .validationFailure && ending.error?.contains(hint) == true)
    }
}
