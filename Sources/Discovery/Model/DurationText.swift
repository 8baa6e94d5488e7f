/// Durations as Go writes them: a whole number and a unit.
package enum DurationText {
    /// `"250ms"`, `"40s"`, `"2m"`, `"1h"`, `"0"`, and sums like `"1m20s"`. Nil for anything else.
    package static func milliseconds(_ text: String) -> Int? {
        if text == "0" { return 0 }
        guard !text.isEmpty else { return nil }
        var rest = text.utf8[...]
        var total = 0
        while !rest.isEmpty {
            let digits = rest.prefix { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }
            rest = rest[digits.endIndex...]
            let unit = rest.prefix { $0 < UInt8(ascii: "0") || $0 > UInt8(ascii: "9") }
            rest = rest[unit.endIndex...]
            guard let count = Int(Substring(digits)), let scale = scale(of: Substring(unit))
            else { return nil }
            let (product, multiplied) = count.multipliedReportingOverflow(by: scale)
            let (sum, added) = total.addingReportingOverflow(product)
            guard !multiplied, !added else { return nil }
            total = sum
        }
        return total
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

    private static func scale(of unit: Substring) -> Int? {
        switch unit {
        case "ms": 1
        case "s": 1000
        case "m": 60_000
        case "h": 3_600_000
        default: nil
        }
    }
}
