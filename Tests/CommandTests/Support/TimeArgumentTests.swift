import Testing

@testable import DiscoveryCommands

@Suite struct TimeArgumentTests {
    @Test(
        arguments: [
            ("0", 0), ("250ms", 250), ("1.5m", 90_000), (".5s", 500), ("1d12h", 129_600_000),
            ("1w", 604_800_000), ("", nil), ("5", nil), ("-1s", nil), ("1.2.3s", nil), ("1 d", nil),
            ("1e3s", nil), ("٣s", nil), ("99999999999999999999d", nil),
        ] as [(String, Int?)])
    func `a length has numbers with units`(text: String, milliseconds: Int?) {
        #expect(TimeArgument(argument: text)?.milliseconds == milliseconds)
    }

    @Test(
        arguments: [
            ("2027-01-31T14:30:05Z", 0), ("2027-01-31 14:30:05.25z", 0), ("2027-01-31T14:30Z", -5),
            ("2027-01-31T20:00:05+05:30", 0), ("2027-01-31T14:00:05-0030", 0),
            ("2027-02-30T14:30Z", nil), ("2027-01-31T24:30Z", nil), ("2027-01-31T14:60Z", nil),
            ("31.1.2027", nil), ("31-01-2027", nil), ("27-01-31", nil), ("2027-01-31 14", nil),
            ("14:30 x", nil), ("Z", nil), ("", nil),
        ] as [(String, Int?)])
    func `a date may have an offset`(text: String, difference: Int?) {
        #expect(LocalTime.seconds(text, now: 0).map { $0 - 1_801_405_805 } == difference)
    }

    @Test(arguments: [0, 3_600, 40 * 86_400])
    func `a time that a command has printed is read as the same moment`(age: Int) {
        let now = 1_801_405_805
        #expect(LocalTime.seconds(LocalTime.text(now - age, now: now), now: now) == now - age)
    }
}
