internal import FoundationEssentials

extension ResponseBody {
    /// Keys are sorted, so equal values give equal bytes. Traps for a value that JSON cannot hold.
    package mutating func append(json value: some Encodable) { bytes += Self.json(value) }

    static func json(_ value: some Encodable) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        do {
            return Array(try encoder.encode(value))
        } catch {
            preconditionFailure("\(type(of: value)) is no JSON: \(error)")
        }
    }
}
