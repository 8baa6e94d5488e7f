internal import DiscoveryWire
internal import FoundationEssentials
internal import Synchronization

/// How a log event becomes a line of bytes. Pure: the time is a parameter.
///
/// Text, for people: `2026-01-02T03:04:05.678Z INFO message key=value`. JSON, for collectors: one
/// object per line, with the fields in an object of their own so that no name can clash. Line
/// breaks in a message or a field are escaped in both: what a client sends cannot forge a line.
enum LogFormat {
    /// The line, its line feed included.
    static func line(
        _ format: LogSettings.Format, nanosecondsSince1970: Int64, level: LogLevel,
        message: String, fields: [(key: String, value: String)]
    ) -> [UInt8] {
        var line: [UInt8] = []
        line.reserveCapacity(256)
        switch format {
        case .text:
            line += timestamp(nanosecondsSince1970).utf8
            line.append(UInt8(ascii: " "))
            line += level.rawValue.uppercased().utf8
            line.append(UInt8(ascii: " "))
            appendEscaped(message, quotes: false, to: &line)
            for field in fields {
                line.append(UInt8(ascii: " "))
                appendEscaped(field.key, quotes: false, to: &line)
                line.append(UInt8(ascii: "="))
                appendTextValue(field.value, to: &line)
            }
        case .json:
            line += "{\"time\":\"".utf8
            line += timestamp(nanosecondsSince1970).utf8
            line += "\",\"level\":\"".utf8
            line += level.rawValue.utf8
            line += "\",\"message\":".utf8
            appendQuoted(message, to: &line)
            line += ",\"fields\":{".utf8
            for (index, field) in fields.enumerated() {
                if index > 0 { line.append(UInt8(ascii: ",")) }
                appendQuoted(field.key, to: &line)
                line.append(UInt8(ascii: ":"))
                appendQuoted(field.value, to: &line)
            }
            line += "}}".utf8
        }
        line.append(UInt8(ascii: "\n"))
        return Message.escapingControls(line)
    }

    /// Like `2026-01-02T03:04:05.678Z`. Moments before 1970 are written as 1970.
    static func timestamp(_ nanosecondsSince1970: Int64) -> String {
        // A quarter more, so that the error of a `Double` cannot change the last digit.
        let milliseconds = Double(max(nanosecondsSince1970, 0) / 1_000_000) + 0.25
        return lastTime.withLock { last in
            if last.milliseconds != milliseconds {
                let date = Date(timeIntervalSince1970: milliseconds / 1000)
                last = (milliseconds, timeStyle.format(date))
            }
            return last.text
        }
    }

    /// The lines of a burst share their time.
    private static let lastTime = Mutex((milliseconds: 0.0, text: ""))

    private static let timeStyle = Date.ISO8601FormatStyle(includingFractionalSeconds: true)

    /// Quotes the value only if a reader could not see its end otherwise.
    private static func appendTextValue(_ value: String, to line: inout [UInt8]) {
        let plain = value.utf8.allSatisfy { byte in
            byte > UInt8(ascii: " ") && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "\\")
                && byte != UInt8(ascii: "=") && byte != 0x7f
        }
        if plain, !value.isEmpty {
            line += value.utf8
        } else {
            appendQuoted(value, to: &line)
        }
    }

    private static func appendQuoted(_ text: String, to line: inout [UInt8]) {
        line.append(UInt8(ascii: "\""))
        appendEscaped(text, quotes: true, to: &line)
        line.append(UInt8(ascii: "\""))
    }

    /// Escapes as JSON does, but quotes and backslashes only if the text stands in quotes.
    private static func appendEscaped(_ text: String, quotes: Bool, to line: inout [UInt8]) {
        let isPlain = text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x22 && $0 != 0x5c && $0 != 0x7f }
        if isPlain { return line += text.utf8 }
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"):
                if quotes { line.append(UInt8(ascii: "\\")) }
                line.append(byte)
            case UInt8(ascii: "\n"): line += "\\n".utf8
            case UInt8(ascii: "\r"): line += "\\r".utf8
            case UInt8(ascii: "\t"): line += "\\t".utf8
            case 0..<0x20, 0x7f:
                line += "\\u00".utf8
                line.append(hexDigit(byte >> 4))
                line.append(hexDigit(byte & 15))
            default: line.append(byte)
            }
        }
    }

    private static func hexDigit(_ value: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") + (value - 10)
    }
}
