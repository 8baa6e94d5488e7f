/// The headers of a message, in their order. The case of a name never matters (RFC 9110, 5.1).
package struct Headers: Sendable, ExpressibleByDictionaryLiteral {
    package typealias Field = (name: String, value: String)

    package private(set) var fields: [Field]

    package init(_ fields: [Field]) { self.fields = fields }

    package init(dictionaryLiteral fields: (String, String)...) { self.fields = fields }

    /// The first value of that name. A new value replaces all others.
    package subscript(name: StaticString) -> String? {
        get { fields.first { Self.isSame($0.name, as: name) }?.value }
        set {
            fields.removeAll { Self.isSame($0.name, as: name) }
            if let newValue { fields.append((name.description, newValue)) }
        }
    }

    /// Also removes the headers that describe one connection, or the framing on it (RFC 9110,
    /// 7.6.1). A proxy passes the rest on.
    package mutating func removeForNextHop(_ names: [StaticString]) {
        let options = fields.filter { Self.isSame($0.name, as: "Connection") }
            .flatMap { $0.value.utf8.split { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: " ") } }
        fields.removeAll { field in
            let name = field.name.utf8
            return Self.hopByHop.contains { Self.isSame(field.name, as: $0) }
                || names.contains { Self.isSame(field.name, as: $0) }
                || options.contains { $0.elementsEqual(name) { $0 | 0x20 == $1 | 0x20 } }
        }
    }

    private static let hopByHop: [StaticString] = [
        "Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization", "Proxy-Connection",
        "TE", "Trailer", "Transfer-Encoding", "Upgrade", "HTTP2-Settings", "Content-Length",
    ]

    @inline(__always)
    private static func isSame(_ name: String, as other: StaticString) -> Bool {
        let count = name.utf8.count
        return count == other.utf8CodeUnitCount && name.utf8.span.hasAnyCase(other, at: 0..<count)
    }
}
