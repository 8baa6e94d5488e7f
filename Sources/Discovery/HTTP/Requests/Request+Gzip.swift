extension Request {
    /// Whether `Accept-Encoding` names gzip, and not with a weight of 0. A `*` does not count: some
    /// clients send it and decode nothing.
    package var acceptsGzip: Bool {
        withHeader("Accept-Encoding") { value in
            guard let value else { return false }
            return Self.namesGzip(value)
        }
    }

    static func namesGzip(_ value: Span<UInt8>) -> Bool {
        // What Go sends.
        if value.count == 4, (value[0], value[1], value[2], value[3]) == (0x67, 0x7A, 0x69, 0x70) {
            return true
        }
        let text = value.indices.map { value[$0] }.filter { $0 != 0x20 && $0 != 0x09 }
        return String(decoding: text, as: UTF8.self).lowercased().split(separator: ",").contains {
            $0 == "gzip" || ($0.hasPrefix("gzip;q=") && Double($0.dropFirst(7)) ?? 0 > 0)
        }
    }
}
