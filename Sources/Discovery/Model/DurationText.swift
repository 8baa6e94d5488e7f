/// Durations as Go writes them: a whole number and a unit.
package enum DurationText {
    private static let units: [Substring: Int] = ["ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000]

    /// Splits a text like `1h1.5m` into its numbers and units, either of which may be empty.
    package static func terms(of text: Substring) -> [(number: Substring, unit: Substring)] {
        func isOfNumber(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) || byte == 0x2E }
        var rest = text.utf8
        var terms: [(number: Substring, unit: Substring)] = []
        repeat {
            let number = rest.prefix(while: isOfNumber)
            let unit = rest[number.endIndex...].prefix { !isOfNumber($0) }
            terms.append((Substring(number), Substring(unit)))
            rest = rest[unit.endIndex...]
        } while !rest.isEmpty
        return terms
    }

    /// `"250ms"`, `"40s"`, `"2m"`, `"1h"`, `"0"`, and sums like `"1m20s"`. Nil for anything else.
    /// Every node must read a declaration alike, so there are no fractions.
    package static func milliseconds(_ text: String) -> Int? {
        if text == "0" { return 0 }
        var total: Int128 = 0
        for (number, unit) in terms(of: text[...]) {
            guard let count = Int(number), let scale = units[unit] else { return nil }
            total += Int128(count) * Int128(scale)
        }
        return Int(exactly: total)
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
