/// What a client asks for in the header `Prefer` (RFC 7240).
package struct Preferences: Equatable, Sendable {
    /// `http-status`: an error's code is to be the HTTP status too.
    package var wantsStatus = false
    /// `wait=N`. A value that is no whole number counts as none.
    package var waitSeconds: Int?

    package init() {}

    /// Reads one line of the header. Of two preferences with one name, the first counts.
    package mutating func add(_ line: Span<UInt8>) {
        var index = 0
        while index < line.count {
            let name = Self.word(in: line, from: index)
            if line.hasAnyCase("http-status", at: name) { wantsStatus = true }
            if line.hasAnyCase("wait", at: name), waitSeconds == nil {
                let value = line.extracting(Self.word(in: line, from: name.upperBound))
                waitSeconds = UInt32(FieldLine.text(value)).map(Int.init)
            }
            index = name.upperBound
            while index < line.count, line[index] != UInt8(ascii: ",") { index += 1 }
            index += 1
        }
    }

    private static func word(in line: Span<UInt8>, from index: Int) -> Range<Int> {
        func isFiller(_ byte: UInt8) -> Bool {
            byte <= UInt8(ascii: " ") || byte == UInt8(ascii: "=") || byte == UInt8(ascii: "\"")
        }
        var start = index
        while start < line.count, isFiller(line[start]) { start += 1 }
        var end = start
        while end < line.count, !isFiller(line[end]), line[end] != UInt8(ascii: ","),
            line[end] != UInt8(ascii: ";")
        {
            end += 1
        }
        return start..<end
    }
}

extension Request {
    @inline(__always)
    package var preferences: Preferences {
        withHeader("Prefer") { $0 == nil } ? Preferences() : readPreferences()
    }

    private func readPreferences() -> Preferences {
        var preferences = Preferences()
        forEachHeader { name, value in
            if name.hasAnyCase("Prefer", at: name.indices) { preferences.add(value) }
        }
        return preferences
    }
}
