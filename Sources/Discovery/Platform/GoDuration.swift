internal import DiscoveryCore

/// Durations as Go's `time.ParseDuration` reads them, unless they are negative.
package enum GoDuration {
    private static let units: [Substring: Double] = [
        "ns": 1, "us": 1e3, "µs": 1e3, "\u{3BC}s": 1e3, "ms": 1e6, "s": 1e9, "m": 6e10, "h": 36e11,
    ]

    /// Nil for any other text. Too long a duration is `Int64.max`.
    package static func nanoseconds(_ text: String) -> Int64? {
        let total = sum(of: text.dropFirst(text.hasPrefix("+") ? 1 : 0), units: units)
        return total.map { $0 < 1e18 ? Int64($0) : .max }
    }

    /// Adds up a text like `1h1.5m`, with the given value of each unit. Only `0` needs no unit.
    package static func sum(of text: Substring, units: [Substring: Double]) -> Double? {
        if text == "0" { return 0 }
        var sum = 0.0
        for (number, unit) in DurationText.terms(of: text) {
            guard let count = Double(number), let scale = units[unit] else { return nil }
            sum += count * scale
        }
        return sum
    }
}
