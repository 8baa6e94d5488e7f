internal import DiscoveryCore
internal import DiscoveryPlatform

/// The value of a Date header, such as `Sun, 06 Nov 1994 08:49:37 GMT`.
enum HTTPDate {
    /// Nanoseconds since 1970. The date is in whole seconds, so this is up to one second too early.
    /// Nil if the text is no date from 1970 to 2262.
    static func read(_ text: String) -> WallTime? {
        guard let fields = TimeFields(text, format: "%a, %d %b %Y %T GMT") else { return nil }
        let seconds = Int64(fields.seconds)
        let (nanoseconds, isOver) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        return isOver ? nil : WallTime(nanoseconds)
    }
}
