internal import CDiscoveryTime
internal import Glibc

/// A date with a time of day, read and written in the formats of `strptime` and `strftime`.
@safe package struct TimeFields {
    private var fields = unsafe tm()

    /// The moment, in seconds since 1970, in the time zone of this machine.
    package init(local seconds: Int) {
        var seconds = seconds
        unsafe localtime_r(&seconds, &fields)
    }

    /// Nil unless the whole text has the format, and names a day that exists. `%Y` would take 27
    /// for a year, so a year before 1970 is refused.
    package init?(_ text: String, format: String) {
        var read = unsafe tm()
        let isWhole = unsafe text.withCString { unsafe strptime($0, format, &read)?.pointee == 0 }
        unsafe fields = read
        // timegm changes 31 June to 1 July, and would also move a leap second to the next day.
        unsafe read.tm_sec = 0
        unsafe timegm(&read)
        guard isWhole, unsafe read.tm_mday == fields.tm_mday, unsafe read.tm_year >= 70 else {
            return nil
        }
    }

    /// Seconds since 1970, if the fields are in UTC or have their offset from it.
    package var seconds: Int {
        var copy = unsafe fields
        return unsafe timegm(&copy) - fields.tm_gmtoff
    }

    /// Seconds since 1970, if the fields are in the time zone of this machine.
    package var localSeconds: Int {
        var copy = unsafe fields
        unsafe copy.tm_isdst = -1
        return unsafe mktime(&copy)
    }

    package func text(as format: String) -> String {
        var (copy, bytes) = unsafe (fields, [UInt8](repeating: 0, count: 64))
        let count = unsafe strftime(&bytes, 64, format, &copy)
        return String(decoding: bytes[..<count], as: UTF8.self)
    }
}
