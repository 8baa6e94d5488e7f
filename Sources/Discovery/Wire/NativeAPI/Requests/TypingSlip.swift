import DiscoveryCore

/// Finds the slip in a request that somebody has typed. Readers skip unknown parameters, so their
/// own errors name only the consequence. Too slow for requests that show no sign of one.
enum TypingSlip {
    /// Each is compared with all known names.
    private static let unknownNamesMax = 16

    /// A clause for the message; nil if nothing looks like a slip.
    static func find(query: Span<UInt8>, body: Span<UInt8>, type: BodyType, _ limits: WireLimits)
        -> String?
    {
        var names = formNames(query)
        if type == .json {
            do {
                let tree = try JSONTree.read(body, "the body", valuesMax: limits.pairsMax)
                names += tree.members.map { $0.name.lowercased() }
            } catch {
                // The body is empty, or too large for a typed one.
                return nil
            }
        } else if !body.isEmpty {
            if body[0] == UInt8(ascii: "{") {
                return "the body looks like JSON, which needs Content-Type: application/json"
            }
            if body[body.count - 1] == 0x0A {
                return "the body ends with a line break, which is part of its last value"
            }
            names += formNames(body)
        }
        let known = FieldName.allCases.map(\.text)
        let absent = known.filter { !names.contains($0) }
        // bilibili nodes send each other a `reg_timestamp`, which nobody reads.
        names.removeAll { $0 == "reg_timestamp" }
        for name in names.lazy.filter({ !known.contains($0) }).prefix(unknownNamesMax) {
            guard let meant = Spelling.nearest(to: name, among: absent) else { continue }
            return "there is no parameter \(Message.quote(name)), did you mean \(meant)?"
        }
        return nil
    }

    /// `FormReader` has bounded the number of pairs.
    private static func formNames(_ text: Span<UInt8>) -> [String] {
        text.copied.split(separator: UInt8(ascii: "&")).map { pair in
            let name = Array(pair.prefix { $0 != UInt8(ascii: "=") }.prefix(3 * Spelling.bytesMax))
            return String(decoding: Percent.decoded(name.span), as: UTF8.self)
        }
    }
}
