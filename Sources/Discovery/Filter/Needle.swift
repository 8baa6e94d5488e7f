/// Bytes to find in a text in linear time (Knuth, Morris and Pratt).
struct Needle: Sendable {
    private let bytes: [UInt8]
    /// For each prefix, the length of the longest shorter prefix that is also its suffix.
    private var borders = [0]

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
        var steps = 0
        for byte in bytes.dropFirst() {
            borders.append(extend(borders[borders.count - 1], by: byte, steps: &steps))
        }
    }

    func occurs(in text: String, steps: inout Int) -> Bool {
        var matched = 0
        for byte in text.utf8 {
            if matched == bytes.count { break }
            matched = extend(matched, by: byte, steps: &steps)
        }
        return matched == bytes.count
    }

    private func extend(_ matched: Int, by byte: UInt8, steps: inout Int) -> Int {
        var matched = matched
        while true {
            steps += 1
            if bytes[matched] == byte { return matched + 1 }
            if matched == 0 { return 0 }
            matched = borders[matched - 1]
        }
    }
}
