internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryPlatform
import Glibc

/// A length of time on the command line: `500ms`, `1.5m`, `1d12h`.
struct TimeArgument: ExpressibleByArgument {
    let milliseconds: Int

    static let form = "a time has a unit, as in 30s, 5m or 2h"
    private static let units: [Substring: Double] = [
        "ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000, "d": 86_400_000, "w": 604_800_000,
    ]

    init(milliseconds: Int) { self.milliseconds = milliseconds }

    init?(argument: String) {
        guard let total = GoDuration.sum(of: argument[...], units: Self.units),
            let whole = Int(exactly: total.rounded())
        else { return nil }
        milliseconds = whole
    }

    /// Nodes read neither fractions nor days. Any other text stays as it was typed.
    static func forNodes(_ text: String) -> String {
        guard DurationText.milliseconds(text) == nil else { return text }
        return TimeArgument(argument: text)?.defaultValueDescription ?? text
    }

    var defaultValueDescription: String { DurationText.text(milliseconds: milliseconds) }
    var seconds: String { "\(milliseconds / 1_000)" }
    var span: TimeSpan { milliseconds * TimeSpan.millisecond }

    /// Throws a usage error if the time is out of range.
    func check(_ flag: String, in range: ClosedRange<Int>) throws {
        if range.contains(milliseconds) { return }
        let (least, most) = (range.lowerBound, range.upperBound)
        throw ValidationError(
            "\(flag) must be from \(DurationText.text(milliseconds: least)) to "
                + "\(DurationText.text(milliseconds: most)).")
    }
}

/// A moment on the command line: a date, or its distance from now.
struct MomentArgument: ExpressibleByArgument {
    /// The distance if the moment is meant to lie ahead, and if it is meant to lie behind. One of
    /// them is negative for a date.
    let ahead: TimeArgument
    let behind: TimeArgument
    /// The second since 1970, if the moment is meant to lie behind.
    let pastSecond: Int
    private var isDate = false

    static let form = TimeArgument.form + ", and a date is written like 2027-01-31 or 14:30"

    init?(argument: String) {
        let now = time(nil)
        if let length = TimeArgument(argument: argument) {
            (ahead, behind, pastSecond) = (length, length, now - length.milliseconds / 1_000)
            return
        }
        guard let date = LocalTime.seconds(argument, now: now) else { return nil }
        (ahead, pastSecond) = (TimeArgument(milliseconds: (date - now) * 1_000), date)
        (behind, isDate) = (TimeArgument(milliseconds: (now - date) * 1_000), true)
    }

    /// Throws a usage error unless the moment may be the end of a drain or a traffic rule.
    func checkEnd() throws {
        let range = 1_000...604_800_000
        if isDate, !range.contains(ahead.milliseconds) {
            throw ValidationError("A date after --for must lie within the next week.")
        }
        try ahead.check("--for", in: range)
    }

    func checkPast(_ flag: String) throws {
        if isDate, behind.milliseconds < 0 {
            throw ValidationError("A date after \(flag) must lie in the past.")
        }
        try behind.check(flag, in: 1...36_500 * 86_400_000)
    }
}
