internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryWire

/// Shows a filter an object that `ConsulValue` has written. So a list keeps nothing but its bytes,
/// and these serve every filter.
final class EncodedObject: UnreadObject {
    private let bytes: ArraySlice<UInt8>
    private var fields: [(name: String, value: ConsulValue)] = []
    private(set) lazy var members = readMembers()

    init(bytes: ArraySlice<UInt8>) { self.bytes = bytes }

    func field(_ name: String) -> ConsulValue {
        if let known = fields.first(where: { $0.name == name }) { return known.value }
        let value = readField(name)
        fields.append((name, value))
        return value
    }

    private func readField(_ name: String) -> ConsulValue {
        let bytes = bytes
        guard let found = JSONOutline.value(of: name, inObjectAt: 0, of: bytes.span) else {
            return .null
        }
        return Self.value(bytes.prefix(found.upperBound).dropFirst(found.lowerBound))
    }

    private func readMembers() -> [String: ConsulValue] {
        let parts = Self.split(bytes.dropFirst().dropLast())
        let pairs = stride(from: 0, to: parts.count, by: 2).map {
            (Self.scalar(parts[$0]).text, Self.value(parts[$0 + 1]))
        }
        return Dictionary(pairs) { $1 }
    }

    /// The values between the commas and colons of a text.
    static func split(_ text: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
        var (values, start) = ([ArraySlice<UInt8>](), 0)
        while start < text.count {
            let end = JSONOutline.end(ofValueAt: start, in: text.span)
            values.append(text.prefix(end).dropFirst(start))
            start = end + 1
        }
        return values
    }

    private static func value(_ text: ArraySlice<UInt8>) -> ConsulValue {
        if text.first == UInt8(ascii: "{") { return .unread(EncodedObject(bytes: text)) }
        if text.first == UInt8(ascii: "[") {
            return .list(split(text.dropFirst().dropLast()).map(value))
        }
        return switch scalar(text) {
        case .text(let text): .text(text)
        case .integer(let integer): .integer(integer)
        case .boolean(let flag): .boolean(flag)
        default: .null
        }
    }

    private static func scalar(_ text: ArraySlice<UInt8>) -> JSONTree {
        do throws(Rejection) {
            return try JSONTree.read(text.span, "a list")
        } catch {
            preconditionFailure("the node has written this itself: \(error.message)")
        }
    }
}
