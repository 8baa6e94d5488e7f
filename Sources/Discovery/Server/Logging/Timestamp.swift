internal import Glibc

/// Writes a moment as `2026-01-02T03:04:05.678Z`, in UTC.
enum Timestamp {
    /// Appends the 24 bytes. Moments before 1970 are written as 1970.
    static func append(_ nanosecondsSince1970: Int64, to bytes: inout [UInt8]) {
        let milliseconds = max(nanosecondsSince1970, 0) / 1_000_000
        var seconds = time_t(milliseconds / 1000)
        var date = unsafe tm()
        unsafe gmtime_r(&seconds, &date)
        var text = [CChar](repeating: 0, count: 32)
        let count = unsafe strftime(&text, text.count, "%Y-%m-%dT%H:%M:%S", &date)
        bytes += text[..<count].map { UInt8(bitPattern: $0) }
        bytes.append(UInt8(ascii: "."))
        // Three digits.
        bytes += "\(1000 + milliseconds % 1000)Z".utf8.dropFirst()
    }
}
