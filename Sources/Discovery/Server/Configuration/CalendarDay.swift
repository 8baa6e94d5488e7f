internal import DiscoveryPlatform

/// A day in UTC.
struct CalendarDay: Sendable, Equatable, CustomStringConvertible {
    /// As TOML writes it: `2027-06-01`.
    let description: String
    /// Seconds since 1970.
    let start: Int

    /// nil if there is no such day.
    init?(_ text: String) {
        guard let fields = TimeFields(text, format: "%F") else { return nil }
        (description, start) = (fields.text(as: "%F"), fields.seconds)
    }
}
