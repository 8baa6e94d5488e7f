extension Request {
    /// Whether `Accept-Encoding` names gzip, and not with a weight of 0. A `*` does not count: some
    /// clients send it and decode nothing.
    package var acceptsGzip: Bool {
        withHeader("Accept-Encoding") { value in
            guard let value else { return false }
            return Self.namesGzip(value)
        }
    }

    package var isGzipped: Bool {
        withHeader("Content-Encoding") { value in
            guard let value else { return false }
            return Self.isGzip(value)
        }
    }

    /// Runs for every list that is asked for, so it makes a string only of a weight.
    static func namesGzip(_ value: Span<UInt8>) -> Bool {
        var start = 0
        for end in 0...value.count where end == value.count || value[end] == UInt8(ascii: ",") {
            if isGzip(value.extracting(start..<end)) { return true }
            start = end + 1
        }
        return false
    }

    private static func isGzip(_ coding: Span<UInt8>) -> Bool {
        func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
        var index = 0
        while index < coding.count, isBlank(coding[index]) { index += 1 }
        // `x-gzip` is the same coding (RFC 9110 8.4.1.3).
        if coding.count - index > 2, coding[index] | 0x20 == UInt8(ascii: "x"),
            coding[index + 1] == UInt8(ascii: "-")
        {
            index += 2
        }
        guard coding.count - index >= 4 else { return false }
        for letter in "gzip".utf8 {
            if coding[index] | 0x20 != letter { return false }
            index += 1
        }
        while index < coding.count, isBlank(coding[index]) { index += 1 }
        if index == coding.count { return true }
        let rest = (index..<coding.count).map { coding[$0] }.filter { !isBlank($0) }
        let weight = String(decoding: rest, as: UTF8.self).lowercased()
        return weight.hasPrefix(";q=") && Double(weight.dropFirst(3)) ?? 0 > 0
    }
}
