import DiscoveryCore

/// Reads the parameters of a query whose names are not known beforehand.
package enum QueryText {
    /// Decoded, and in the order of the query.
    package static func pairs(_ query: Span<UInt8>) -> [(name: String, value: String)] {
        var pairs: [(name: String, value: String)] = []
        var (name, text): (String?, [UInt8]) = (nil, [])
        func end() {
            let last = String(decoding: text, as: UTF8.self)
            if (name ?? last) != "" { pairs.append((name ?? last, name == nil ? "" : last)) }
            (name, text) = (nil, [])
        }
        var index = 0
        while index < query.count {
            let byte = query[index]
            index += 1
            switch byte {
            case UInt8(ascii: "&"): end()
            case UInt8(ascii: "=") where name == nil:
                name = String(decoding: text, as: UTF8.self)
                text = []
            case UInt8(ascii: "+"): text.append(UInt8(ascii: " "))
            case UInt8(ascii: "%"): text.append(Percent.decoded(in: query, after: &index) ?? byte)
            default: text.append(byte)
            }
        }
        end()
        return pairs
    }
}

extension QueryText {
    /// Whether a value of a list is a JSON array of texts. An IPv6 address has no quote.
    @inline(__always)
    package static func isArray(_ value: Span<UInt8>) -> Bool {
        value.count > 1 && value[0] == UInt8(ascii: "[") && value[1] == UInt8(ascii: "\"")
    }

    /// `name`: that of the parameter.
    package static func items(of array: Span<UInt8>, _ name: String) throws(Rejection) -> [String] {
        let items = try JSONTree.read(array, name).items
        guard items.allSatisfy({ $0.textIfAny != nil }) else {
            throw Rejection("\(name) must be an array of strings")
        }
        return items.map(\.text)
    }
}
