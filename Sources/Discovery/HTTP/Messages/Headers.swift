/// The headers of a message, in their order. The case of a name never matters (RFC 9110, 5.1).
package struct Headers: Sendable, ExpressibleByDictionaryLiteral {
    package typealias Field = (name: String, value: String)

    /// The names that a proxy does not pass on. They include those that describe one connection, or
    /// the framing on it (RFC 9110, 7.6.1).
    package struct Withheld: Sendable {
        /// By their length, modulo the count.
        fileprivate var names = [[StaticString]](repeating: [], count: 32)

        package init(_ others: [StaticString]) {
            let hopByHop: [StaticString] = [
                "Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization", "TE",
                "Proxy-Connection", "Trailer", "Transfer-Encoding", "Upgrade", "HTTP2-Settings",
                "Content-Length",
            ]
            for name in hopByHop + others { names[name.utf8CodeUnitCount % 32].append(name) }
        }
    }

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

    /// Also removes the headers that `Connection` names.
    package mutating func remove(_ withheld: Withheld) {
        let options = fields.filter { Self.isSame($0.name, as: "Connection") }
            .flatMap { $0.value.utf8.split { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: " ") } }
        fields.removeAll { name, _ in
            withheld.names[name.utf8.count % 32].contains { Self.isSame(name, as: $0) }
                || options.contains { $0.elementsEqual(name.utf8) { $0 | 0x20 == $1 | 0x20 } }
        }
    }

    @inline(__always)
    private static func isSame(_ name: String, as other: StaticString) -> Bool {
        let count = name.utf8.count
        return count == other.utf8CodeUnitCount && name.utf8.span.hasAnyCase(other, at: 0..<count)
    }
}
