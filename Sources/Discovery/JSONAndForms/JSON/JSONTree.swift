import DiscoveryModel

/// A JSON value that was read as a whole: a file that an operator has written, or an answer of a
/// node.
package enum JSONTree: Equatable, Sendable {
    case null
    case boolean(Bool)
    case integer(Int64)
    /// A number that is not a 64-bit integer, as it is written.
    case number(String)
    case text(String)
    case list([JSONTree])
    /// The parser sorts the members by name. A `JSONRecord` has an order of its own.
    case object([Member])

    package struct Member: Equatable, Sendable {
        package let name: String
        package let value: JSONTree

        package init(name: String, value: JSONTree) {
            self.name = name
            self.value = value
        }

        /// Compares bytes, because a `String` equals another spelling of the same letters.
        package func precedes(_ other: Member) -> Bool {
            name.utf8.span.precedes(other.name.utf8.span)
        }
    }

    /// `subject`: how error messages name the text, for example "the answer". `isStrict`: refuses
    /// invalid UTF-8 and half a surrogate pair, which otherwise become U+FFFD as in Go.
    package static func read(
        _ text: Span<UInt8>, _ subject: String, valuesMax: Int = .max, firstLine: Int = 1,
        isStrict: Bool = false
    ) throws(Rejection) -> JSONTree {
        if isStrict { try TextPlace.requireUTF8(text, subject) }
        var parser = JSONParser(subject)
        (parser.valuesMax, parser.firstLine, parser.isStrict) = (valuesMax, firstLine, isStrict)
        let tree = try parser.tree(text)
        try parser.end(text)
        return tree
    }

    /// An object with these members, in the order of their names.
    package static func record(_ members: [String: JSONTree]) -> JSONTree {
        .object(members.sorted { $0.key < $1.key }.map { Member(name: $0.key, value: $0.value) })
    }

    package static func count(_ value: Int) -> JSONTree { .integer(Int64(value)) }

    package static func texts(_ texts: some Sequence<String>) -> JSONTree {
        .list(texts.map { .text($0) })
    }

    /// The same object with further members, which replace those of their names.
    package func adding(_ others: [String: JSONTree]) -> JSONTree {
        .record(Dictionary(members.map { ($0.name, $0.value) }) { $1 }.merging(others) { $1 })
    }

    // MARK: Reading values

    /// The value of the member `name`; null if there is none, or if this is not an object.
    package subscript(name: String) -> JSONTree {
        guard case .object(let members) = self else { return .null }
        let index = members.indices.first {
            members[$0].name.utf8.span.holdsSame(as: name.utf8.span)
        }
        return index.map { members[$0].value } ?? .null
    }

    /// Empty if this is not an object.
    package var members: [Member] {
        if case .object(let members) = self { members } else { [] }
    }

    /// Empty if this is not a list.
    package var items: [JSONTree] {
        if case .list(let items) = self { items } else { [] }
    }

    /// Empty if this is not a string.
    package var text: String {
        if case .text(let text) = self { text } else { "" }
    }

    /// Nil if this is not a string.
    package var textIfAny: String? {
        if case .text(let text) = self { text } else { nil }
    }

    /// Nil if this is not a 64-bit integer.
    package var integerIfAny: Int64? {
        if case .integer(let integer) = self { integer } else { nil }
    }

    /// Nil if this is not an object.
    package var membersIfAny: [Member]? {
        if case .object(let members) = self { members } else { nil }
    }

    /// Nil if this is not a list.
    package var itemsIfAny: [JSONTree]? {
        if case .list(let items) = self { items } else { nil }
    }

    /// 0 if this is not a 64-bit integer.
    package var integer: Int64 {
        if case .integer(let integer) = self { integer } else { 0 }
    }

    // MARK: Writing

    /// The value as JSON on one line.
    package var json: String {
        var out: [UInt8] = []
        append(to: &out) { $1.append(quoted: $0.utf8.span) }
        return String(decoding: out, as: UTF8.self)
    }

    /// `quote` writes a string.
    package func append(to out: inout [UInt8], quote: (String, inout [UInt8]) -> Void) {
        switch self {
        case .null: out.append("null")
        case .boolean(let flag): out.append(flag ? "true" : "false")
        case .integer(let integer): out.append(number: integer)
        case .number(let number): out.append(number)
        case .text(let text): quote(text, &out)
        case .list(let items):
            out.append("[")
            for (index, item) in items.enumerated() {
                if index > 0 { out.append(",") }
                item.append(to: &out, quote: quote)
            }
            out.append("]")
        case .object(let members):
            out.append("{")
            for (index, member) in members.enumerated() {
                if index > 0 { out.append(",") }
                quote(member.name, &out)
                out.append(":")
                member.value.append(to: &out, quote: quote)
            }
            out.append("}")
        }
    }

    /// How an error message names this value.
    package var found: String {
        switch self {
        case .null: "null"
        case .boolean(let flag): "\(flag)"
        case .integer(let integer): "\(integer)"
        case .number(let number): Message.quote(number)
        case .text(let text): JSONTree.quoted(text)
        case .list: "a list"
        case .object: "an object"
        }
    }

    package static func quoted(_ text: String) -> String {
        text.isEmpty ? "\"\"" : "\"\(Message.quote(text))\""
    }
}

/// A type that can be read from a JSON tree.
package protocol JSONReadable {
    /// Nil if the tree holds something else.
    init?(_ tree: JSONTree)
}

extension JSONReadable {
    /// `subject`: how error messages name the text, for example "the answer".
    package static func read(
        _ text: Span<UInt8>, _ subject: String, valuesMax: Int = .max
    ) throws(Rejection) -> Self {
        guard let value = Self(try JSONTree.read(text, subject, valuesMax: valuesMax)) else {
            throw Rejection("\(subject) is not of the expected form: \(Message.quote(text))")
        }
        return value
    }
}
