internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A part of a response. Filters select from the same tree that is written.
typealias ConsulValue = FilterValue

extension ConsulValue {
    static func texts(_ texts: [String]) -> ConsulValue { .list(texts.map { .text($0) }) }
    static func texts(_ texts: [String: String]) -> ConsulValue {
        .map(texts.mapValues { .text($0) })
    }

    /// The record with further fields.
    func adding(_ fields: [String: ConsulValue]) -> ConsulValue {
        guard case .record(let own) = self else { return self }
        return .record(own.merging(fields) { $1 })
    }

    /// The type of this value as a sample. An empty list or map is one of texts.
    var type: FilterType {
        switch self {
        case .text, .null: .text
        case .integer: .integer
        case .boolean: .boolean
        case .list(let items): .list(items.first?.type ?? .text)
        case .map(let members): .map(members.first?.value.type ?? .text)
        case .record(let fields): .record(fields.mapValues(\.type))
        case .unread(let object): ConsulValue.record(object.members).type
        }
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    var digest: UInt64 {
        let bytes = bytes
        return ByteHash.common.wide(bytes.span)
    }

    /// Keys are sorted, so equal values give equal bytes.
    func append(to out: inout [UInt8]) {
        switch self {
        case .null: out.append("null")
        case .boolean(let flag): out.append(flag ? "true" : "false")
        case .integer(let integer): out.append(number: integer)
        case .text(let text): out.append(quoted: text.utf8.span)
        case .list(let items):
            out.append("[")
            for (index, item) in items.enumerated() {
                if index > 0 { out.append(",") }
                item.append(to: &out)
            }
            out.append("]")
        case .map(let members), .record(let members):
            out.append("{")
            for (index, member) in members.sorted(by: { $0.key < $1.key }).enumerated() {
                if index > 0 { out.append(",") }
                out.append(quoted: member.key.utf8.span)
                out.append(":")
                member.value.append(to: &out)
            }
            out.append("}")
        case .unread(let object): ConsulValue.record(object.members).append(to: &out)
        }
    }
}

extension ResponseBody {
    /// Returns the digest of the value.
    @discardableResult
    mutating func append(_ value: ConsulValue) -> UInt64 {
        let start = bytes.count
        value.append(to: &bytes)
        return ByteHash.common.wide(bytes.span.extracting(start...))
    }
}
