internal import DiscoveryCore
internal import DiscoveryPlatform
import Glibc

/// Times as people read them, in the time zone of this machine.
enum LocalTime {
    /// `hh:mm:ss`, behind the date if that is not today's.
    static func text(_ seconds: Int, now: Int = time(nil)) -> String {
        let moment = TimeFields(local: seconds)
        let isToday = moment.text(as: "%F") == TimeFields(local: now).text(as: "%F")
        return moment.text(as: isToday ? "%T" : "%F %T")
    }

    static func text(_ time: WallTime) -> String { text(Int(time.nanoseconds / 1_000_000_000)) }

    /// Reads `2027-01-31`, `14:30`, `2027-01-31 14:30:05` and the forms of RFC 3339, as seconds
    /// since 1970. A time without a date is of today.
    static func seconds(_ text: String, now: Int) -> Int? {
        // strptime knows no fractions of a second.
        let text = text.uppercased().replacing(/(:\d\d:\d\d)\.\d+/) { $0.1 }
        let today = TimeFields(local: now).text(as: "%F")
        let dated = text.contains(/^\d\d?:/) ? "\(today) \(text)" : text
        for format in ["%FT%T", "%FT%R", "%F %T", "%F %R", "%F"] {
            if let local = TimeFields(dated, format: format) { return local.localSeconds }
            if let zoned = TimeFields(dated, format: format + "%z") { return zoned.seconds }
        }
        return nil
    }
}
