import DiscoveryCommandLine
import Testing

@Suite struct RepeatedOptionsTests {
    @Test(arguments: [
        ("evacuate --machine a --for 1h --machine b", "--machine"),
        ("evacuate --zone=a --zone b", "--zone"),
    ])
    func `a second target of an evacuation is wrong usage`(line: String, option: String) throws {
        let ending = try #require(Parsed(line).ending)
        #expect(ending.code == .validationFailure)
        #expect(ending.error?.contains("\(option) takes one value, but is given twice.") == true)
    }

    @Test(arguments: [
        ("fetch app --env a --env=b", "--env"),
        ("schedule set app --from a --from b", "--from"), ("serve --store a --store b", "--store"),
        ("token new team --expires a --expires b", "--expires"),
    ])
    func `an option with one value is found if it is given two`(line: String, option: String) {
        let warning = "\(option) takes one value, but is given twice. The last value counts."
        #expect(Parsed(line).warnings == [warning])
    }

    @Test(arguments: [
        "register app --addr a --addr b", "evacuate --zone a --zone=a", "serve --node a --node b",
        "evacuate --force --zone a --force", "run app --env a -- ls --env b", "unknown --a b --a c",
    ])
    func `lists, flags, equal values and the words of another program may repeat`(line: String) {
        let parsed = Parsed(line)
        #expect(parsed.warnings.isEmpty && parsed.ending?.error?.contains("twice") != true)
    }
}
