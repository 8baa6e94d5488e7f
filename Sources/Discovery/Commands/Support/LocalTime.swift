internal import DiscoveryCore
import Glibc

/// Times as people read them, in the time zone of this machine.
enum LocalTime {
    /// `hh:mm:ss`, behind the date if that is not today's.
    static func text(_ seconds: Int, now: Int = time(nil)) -> String {
        let (moment, today) = unsafe (fields(seconds), fields(now))
        let clock = unsafe two(moment.tm_hour, moment.tm_min, moment.tm_sec, between: ":")
        let isToday = unsafe moment.tm_yday == today.tm_yday && moment.tm_year == today.tm_year
        if isToday { return clock }
        let (year, month, day) = unsafe (moment.tm_year + 1900, moment.tm_mon + 1, moment.tm_mday)
        return "\(year)-\(two(month, day, between: "-")) \(clock)"
    }

    static func text(_ time: WallTime) -> String { text(Int(time.nanoseconds / 1_000_000_000)) }

    /// Reads `2027-01-31`, `14:30`, `2027-01-31 14:30:05` and the forms of RFC 3339, as seconds
    /// since 1970. A time without a date is of today.
    static func seconds(_ text: String, now: Int) -> Int? {
        let pattern =
            #/
            (?: (\d{4})-(\d\d)-(\d\d) )? [Tt\x20]?
            (?: (\d\d?):(\d\d) (?: :(\d\d) (?:\.\d+)? )? )?
            (?: ([Zz]) | ([-+]\d\d):?([0-5]\d) )?
            /#
        guard let found = text.wholeMatch(of: pattern.asciiOnlyDigits())?.output,
            found.1 != nil || found.4 != nil
        else { return nil }
        func number(_ digits: Substring?) -> Int32 { digits.flatMap { Int32($0) } ?? 0 }
        var given = unsafe fields(now)
        if found.1 != nil {
            unsafe given.tm_year = number(found.1) - 1900
            unsafe given.tm_mon = number(found.2) - 1
            unsafe given.tm_mday = number(found.3)
        }
        unsafe given.tm_hour = number(found.4)
        unsafe given.tm_min = number(found.5)
        unsafe given.tm_sec = number(found.6)
        unsafe given.tm_isdst = -1
        // timegm takes 31 June for 1 July, and changes the fields to say so.
        var normal = unsafe given
        let universal = unsafe timegm(&normal)
        guard unsafe normal.tm_mon == given.tm_mon, unsafe normal.tm_mday == given.tm_mday,
            unsafe normal.tm_min == given.tm_min
        else { return nil }
        if found.7 == nil, found.8 == nil { return unsafe mktime(&given) }
        let minutes = abs(number(found.8)) * 60 + number(found.9)
        return universal - Int(minutes) * (found.8?.first == "-" ? -60 : 60)
    }

    private static func fields(_ seconds: Int) -> tm {
        var (seconds, fields) = unsafe (seconds, tm())
        unsafe localtime_r(&seconds, &fields)
        return unsafe fields
    }

    private static func two(_ numbers: Int32..., between separator: String) -> String {
        numbers.map { $0 < 10 ? "0\($0)" : "\($0)" }.joined(separator: separator)
    }
}
