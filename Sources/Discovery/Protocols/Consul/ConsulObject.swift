internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A JSON object as Consul reads it: keys match in any case and with or without underscores, and
/// null is absent.
struct ConsulObject {
    private let members: [JSONTree.Member]
    /// Where the object is in the body, such as `Checks[1]`; empty for the body itself.
    let path: String

    /// go-micro has a tag for each endpoint, and still stays far below.
    static let valuesMax = 5_000

    static func tree(_ body: Span<UInt8>) throws(Rejection) -> JSONTree {
        try JSONTree.read(body, "the body", valuesMax: valuesMax)
    }

    init(_ tree: JSONTree, at path: String) throws(Rejection) {
        guard let all = tree.membersIfAny else {
            throw Self.wrong(path.isEmpty ? "the body" : path, "an object", tree)
        }
        (members, self.path) = (all, path)
    }

    /// The value of a key. If the key has several spellings, the last counts.
    private subscript(key: String) -> JSONTree? {
        let wanted = key.utf8.span
        for index in members.indices.reversed()
        where Self.isSpelling(members[index].name, of: wanted) {
            if case .null = members[index].value { continue }
            return members[index].value
        }
        return nil
    }

    /// `key` has only letters and digits of ASCII.
    static func isSpelling(_ name: String, of key: Span<UInt8>) -> Bool {
        let name = name.utf8.span
        var matched = 0
        for index in name.indices where name[index] != UInt8(ascii: "_") {
            guard matched < key.count, name[index] >= 0x20,
                name[index] | 0x20 == key[matched] | 0x20
            else { return false }
            matched += 1
        }
        return matched == key.count
    }

    func path(of key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    private static func wrong(_ place: String, _ kind: String, _ found: JSONTree) -> Rejection {
        Rejection("Request decode failed: \(place) must be \(kind), got \(found.found)")
    }

    private func read<Value>(_ key: String, _ kind: String, _ convert: (JSONTree) -> Value?)
        throws(Rejection) -> Value?
    {
        guard let tree = self[key] else { return nil }
        guard let value = convert(tree) else { throw Self.wrong(path(of: key), kind, tree) }
        return value
    }

    /// Whether the key has a value other than the zero value of its type.
    func has(_ key: String) -> Bool { self[key].map(Self.isSet) ?? false }

    var isEmpty: Bool { !members.contains { Self.isSet($0.value) } }

    static func isSet(_ tree: JSONTree) -> Bool {
        switch tree {
        case .null, .boolean(false), .integer(0), .text(""), .list([]): false
        // `Connect` asks for a sidecar with an empty object.
        case .object(let members):
            members.contains {
                isSet($0.value)
                    || (isSpelling($0.name, of: "SidecarService".utf8.span) && $0.value != .null)
            }
        default: true
        }
    }

    /// Nil for an empty text too.
    func text(_ key: String) throws(Rejection) -> String? {
        try read(key, "a string", \.textIfAny).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// A text that becomes part of a key or an ID.
    func name(_ key: String) throws(Rejection) -> String? {
        guard let text = try text(key) else { return nil }
        guard text.utf8.count <= KeyField.bytesMax, KeyField.isSound(text.utf8.span) else {
            throw Self.wrong(
                path(of: key), "at most 255 bytes, without control characters", .text(text))
        }
        return text
    }

    func integer(_ key: String, in range: ClosedRange<Int64>) throws(Rejection) -> Int64? {
        try read(key, "a number from \(range.lowerBound) to \(range.upperBound)") {
            $0.integerIfAny.flatMap { range.contains($0) ? $0 : nil }
        }
    }

    func flag(_ key: String) throws(Rejection) -> Bool {
        try read(key, "true or false") { if case .boolean(let flag) = $0 { flag } else { nil } }
            ?? false
    }

    /// Nil for zero too.
    func milliseconds(_ key: String) throws(Rejection) -> Int? {
        // Clients look for Go's words in the message.
        let nanoseconds = try read(key, "like \"10s\" (invalid duration)") { tree -> Int64? in
            if let text = tree.textIfAny { return text.isEmpty ? 0 : GoDuration.nanoseconds(text) }
            return tree.integerIfAny.flatMap { $0 < 0 ? nil : $0 }
        }
        return nanoseconds.flatMap { $0 == 0 ? nil : Int(TimeSpan(nanoseconds: $0) / .millisecond) }
    }

    func status(_ key: String) throws(Rejection) -> Health.State? {
        guard has(key) else { return nil }
        return try read(key, "passing, warning or critical") { ConsulCheck.state(named: $0.text) }
    }

    func texts(_ key: String) throws(Rejection) -> [String] {
        let items = try read(key, "a list of strings", \.itemsIfAny) ?? []
        guard let index = items.firstIndex(where: { $0.textIfAny == nil }) else {
            return items.map(\.text)
        }
        throw Self.wrong("\(path(of: key))[\(index)]", "a string", items[index])
    }

    static func texts(_ tree: JSONTree) -> [String]? {
        let texts = tree.items.compactMap(\.textIfAny)
        return texts.count == tree.itemsIfAny?.count ? texts : nil
    }

    func object(_ key: String) throws(Rejection) -> ConsulObject? {
        try self[key].map { tree throws(Rejection) in
            try ConsulObject(tree, at: path(of: key))
        }
    }

    func objects(_ key: String) throws(Rejection) -> [ConsulObject] {
        let items = try read(key, "a list", \.itemsIfAny) ?? []
        return try items.indices.map { index throws(Rejection) in
            try ConsulObject(items[index], at: "\(path(of: key))[\(index)]")
        }
    }

    /// The members of an object whose keys are the client's own.
    func map(_ key: String) throws(Rejection) -> [JSONTree.Member] {
        try read(key, "an object", \.membersIfAny) ?? []
    }

    /// Within Consul's limits. Keys have no dot, so none can be one of the node's.
    func meta(_ key: String) throws(Rejection) -> [String: String] {
        var meta: [String: String] = [:]
        for member in try map(key) {
            var place: String { "\(path(of: key)) at \"\(Message.quote(member.name))\"" }
            let isKey = member.name.isASCIIName(allowing: "_-")
            guard meta.count < 64, isKey, (1...128).contains(member.name.utf8.count) else {
                throw Rejection(
                    "Invalid \(place): it may have 64 keys, each of at most 128 letters, "
                        + "digits, _ and -"
                )
            }
            guard let value = member.value == .null ? "" : member.value.textIfAny,
                value.utf8.count <= 512
            else { throw Self.wrong(place, "a string of at most 512 bytes", member.value) }
            meta[member.name] = value
        }
        return meta
    }
}
