/// Durations as Go writes them: a whole number and a unit.
package enum DurationText {
    private static let units: [Substring: Double] = [
        "ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000,
    ]

    /// `"250ms"`, `"40s"`, `"2m"`, `"1h"`, `"0"`, and sums like `"1m20s"`. Nil for anything else.
    package static func milliseconds(_ text: String) -> Int? {
        // Every node must read a declaration alike, so fractions stay refused.
        if text.utf8.contains(UInt8(ascii: ".")) { return nil }
        return GoDuration.sum(of: text[...], units: units).flatMap { Int(exactly: $0) }
    }

    /// The duration in a text, cut to a century so that it fits into a `TimeSpan`.
    package static func length(_ text: String) -> TimeSpan? {
        milliseconds(text).map { min($0, 36_500 * 86_400_000) * TimeSpan.millisecond }
    }

    /// The shortest text with one unit: `40s` for 40,000.
    package static func text(milliseconds: Int) -> String {
        if milliseconds == 0 { return "0s" }
        if milliseconds % 3_600_000 == 0 { return "\(milliseconds / 3_600_000)h" }
        return milliseconds % 1000 == 0 ? "\(milliseconds / 1000)s" : "\(milliseconds)ms"
    }
}
