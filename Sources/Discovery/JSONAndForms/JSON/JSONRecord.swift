/// The bodies of the native API. A node encodes them, and the commands decode them. A name that a
/// later release may add to, such as that of a state, stays a text.
package enum API {}

/// A value with one form in JSON, for both directions.
package protocol JSONCodable: Equatable, Sendable {
    /// The value of a member that is left out.
    static var blank: Self { get }

    init(json: JSONTree) throws(Rejection)
    var tree: JSONTree { get }
}

/// A JSON object. `map` names each member once, in the order in which the members are written.
package protocol JSONRecord: JSONCodable {
    init()
    mutating func map(_ member: inout JSONMembers)
}

/// Reads the members of one object into a record, or collects them from a record.
package struct JSONMembers {
    package enum Presence {
        case required
        /// Always written, but the previous release, a bilibili node or a file may lack the member.
        case optional
        /// Left out while the value is blank.
        case sparse
    }

    /// Nil while members are collected.
    fileprivate let source: JSONTree?
    fileprivate var collected: [JSONTree.Member] = []
    fileprivate var rejection: Rejection?

    func has(_ name: String) -> Bool { source?[name] ?? .null != .null }

    package mutating func callAsFunction<Value: JSONCodable>(
        _ name: String, _ value: inout Value, _ presence: Presence = .required
    ) {
        guard let source else {
            if presence == .sparse, value == Value.blank { return }
            return collected.append(.init(name: name, value: value.tree))
        }
        do throws(Rejection) {
            if let member = source.members.first(where: { $0.name == name }) {
                value = try Value(json: member.value)
            } else if presence == .required {
                throw Rejection("missing")
            }
        } catch {
            rejection = rejection ?? Rejection("\(name): \(error.message)")
        }
    }
}

extension JSONRecord {
    package static var blank: Self { Self() }

    package init(json: JSONTree) throws(Rejection) {
        self.init()
        var members = JSONMembers(source: .object(try json.expect(\.membersIfAny, "an object")))
        map(&members)
        if let rejection = members.rejection { throw rejection }
    }

    /// Nil if the tree holds something else.
    package init?(_ tree: JSONTree) {
        do { try self.init(json: tree) } catch { return nil }
    }

    package var tree: JSONTree {
        var (record, members) = (self, JSONMembers(source: nil))
        record.map(&members)
        return .object(members.collected)
    }
}

/// An object whose member names are data. Unlike a dictionary, it keeps their order.
package struct JSONMap<Value: JSONCodable>: JSONCodable {
    package struct Entry: Equatable, Sendable {
        package let name: String
        package let value: Value
    }

    package var entries: [Entry]

    package static var blank: Self { Self([]) }

    package init(_ pairs: [(String, Value)]) { entries = pairs.map { Entry(name: $0, value: $1) } }

    /// A bilibili node writes null for an empty map.
    package init(json: JSONTree) throws(Rejection) {
        entries = []
        for member in json == .null ? [] : try json.expect(\.membersIfAny, "an object") {
            entries.append(Entry(name: member.name, value: try Value(json: member.value)))
        }
    }

    package var tree: JSONTree {
        .object(entries.map { .init(name: $0.name, value: $0.value.tree) })
    }

    package var values: [Value] { entries.map { $0.value } }

    package subscript(name: String) -> Value? {
        entries.first { $0.name.exact == name.exact }?.value
    }
}

extension Array: JSONCodable where Element: JSONCodable {
    package static var blank: Self { [] }

    /// A bilibili node writes null for an empty list.
    package init(json: JSONTree) throws(Rejection) {
        self = []
        for item in json == .null ? [] : try json.expect(\.itemsIfAny, "a list") {
            append(try Element(json: item))
        }
    }

    package var tree: JSONTree { .list(map { $0.tree }) }
}

extension Dictionary: JSONCodable where Key == String, Value: JSONCodable {
    package static var blank: Self { [:] }

    package init(json: JSONTree) throws(Rejection) {
        self.init(try JSONMap<Value>(json: json).entries.map { ($0.name, $0.value) }) { $1 }
    }

    package var tree: JSONTree {
        .object(map { JSONTree.Member(name: $0, value: $1.tree) }.sorted { $0.precedes($1) })
    }
}

extension Optional: JSONCodable where Wrapped: JSONCodable {
    package static var blank: Self { nil }

    package init(json: JSONTree) throws(Rejection) {
        self = json == .null ? nil : try Wrapped(json: json)
    }

    package var tree: JSONTree { self?.tree ?? .null }
}

extension String: JSONCodable {
    package static var blank: Self { "" }
    package init(json: JSONTree) throws(Rejection) { self = try json.expect(\.textIfAny, "a text") }
    package var tree: JSONTree { .text(self) }
}

extension JSONCodable where Self: FixedWidthInteger {
    package static var blank: Self { 0 }

    package init(json: JSONTree) throws(Rejection) {
        self = try json.expect({ $0.integerIfAny.flatMap(Self.init(exactly:)) }, "a whole number")
    }

    package var tree: JSONTree { .integer(Int64(self)) }
}

extension Int: JSONCodable {}
extension Int32: JSONCodable {}
extension Int64: JSONCodable {}
extension UInt16: JSONCodable {}

extension Bool: JSONCodable {
    package static var blank: Self { false }

    package init(json: JSONTree) throws(Rejection) {
        self = try json.expect({ if case .boolean(let flag) = $0 { flag } else { nil } }, "a flag")
    }

    package var tree: JSONTree { .boolean(self) }
}

extension JSONTree: JSONCodable {
    package static var blank: Self { .null }
    package init(json: JSONTree) { self = json }
    package var tree: JSONTree { self }

    /// The same value with the members of every object in the order of their names.
    package var sorted: JSONTree {
        if let items = itemsIfAny { return .list(items.map(\.sorted)) }
        guard let members = membersIfAny else { return self }
        let ordered = members.sorted { $0.precedes($1) }
        return .object(ordered.map { Member(name: $0.name, value: $0.value.sorted) })
    }

    fileprivate func expect<Value>(_ read: (JSONTree) -> Value?, _ form: String) throws(Rejection)
        -> Value
    {
        guard let value = read(self) else { throw Rejection("\(found) instead of \(form)") }
        return value
    }
}
