import Testing

@testable import Discovery
@testable import DiscoveryCommands

@Suite struct RepeatedOptionsTests {
    private func repeated(_ line: String) -> [String] {
        RepeatedOptions.names(
            in: line.split(separator: " ").map(String.init), of: DiscoveryCommand.self)
    }

    @Test(arguments: [
        ("evacuate --machine a --for 1h --machine b", "--machine"),
        ("evacuate --zone=a --zone b", "--zone"), ("fetch app --env a --env=b", "--env"),
        ("schedule set app --from a --from b", "--from"), ("serve --store a --store b", "--store"),
        ("token new team --expires a --expires b", "--expires"),
    ])
    func `an option with one value is found if it is given two`(line: String, option: String) {
        #expect(repeated(line).map { "--" + $0 } == [option])
    }

    @Test(arguments: [
        "register app --addr a --addr b", "evacuate --zone a --zone=a", "serve --node a --node b",
        "evacuate --force --zone a --force", "run app --env a -- ls --env b", "unknown --a b --a c",
    ])
    func `lists, flags, equal values and the words of another program may repeat`(line: String) {
        #expect(repeated(line).isEmpty)
    }
}
