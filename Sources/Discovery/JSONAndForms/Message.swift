/// Quotes input in error messages. A quote is short and printable, because it goes to logs and
/// terminals.
package enum Message {
    /// A warning for a file that names `env` where it probably means `known`; otherwise nil.
    package static func caseWarning(of env: String, known: String, in path: String) -> String? {
        guard env != known, env.lowercased() == known.lowercased() else { return nil }
        return shown("\(path): the env \(env) is not \(known), because case counts")
    }

    /// How many bytes of input one message may quote.
    package static let quoteBytesMax = 64

    package static func quote(_ bytes: Span<UInt8>, bytesMax: Int = quoteBytesMax) -> String {
        if bytes.isEmpty { return "nothing" }
        var end = min(bytes.count, bytesMax)
        // A character is not cut in two.
        while end > 0, end < bytes.count, bytes[end] & 0xC0 == 0x80 { end -= 1 }
        var kept: [UInt8] = []
        for index in 0..<end { kept.append(bytes[index]) }
        let text = shown(String(decoding: kept, as: UTF8.self))
        return end < bytes.count ? text + "..." : text
    }

    /// Says in one sentence what is wrong with a value.
    package static func wrong(_ name: String, _ found: String, mustBe allowed: String) -> String {
        "\(name) is \(found); it must be \(allowed)"
    }

    /// Makes text safe for terminals: `?` replaces what would move the cursor or be invisible.
    package static func shown(_ text: String) -> String {
        var shown = ""
        for scalar in text.unicodeScalars {
            shown.unicodeScalars.append(isPrintable(scalar) ? scalar : "?")
        }
        return shown
    }

    /// Writes each character above ASCII that could control a terminal as JSON's `\uXXXX`, so that
    /// a line of JSON keeps its meaning.
    package static func escapingControls(_ line: [UInt8]) -> [UInt8] {
        if line.allSatisfy({ $0 < 0x7F }) { return line }
        var escaped: [UInt8] = []
        for scalar in String(decoding: line, as: UTF8.self).unicodeScalars {
            if scalar.value < 0x7F || isPrintable(scalar) {
                escaped += scalar.utf8
                continue
            }
            for unit in scalar.utf16 {
                escaped += "\\u\(String(0x10000 + Int(unit), radix: 16).dropFirst())".utf8
            }
        }
        return escaped
    }

    package static func quote(_ text: String) -> String { quote(Array(text.utf8).span) }

    private static func isPrintable(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .privateUse, .unassigned,
            .surrogate:
            false
        default: true
        }
    }
}
