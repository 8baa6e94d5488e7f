internal import DiscoveryCore
internal import DiscoveryWire

/// A JSON object as Consul reads it: keys match in any case and with or without underscores, and
/// null is absent. Unknown keys are ignored, because newer clients have more.
struct ConsulObject {
    private let members: [String: JSONTree]

    /// go-micro has a tag for each endpoint, and still stays far below.
    static let valuesMax = 5_000

    init(body: Span<UInt8>) throws(Rejection) {
        try self.init(try JSONTree.read(body, "the body", valuesMax: Self.valuesMax), "the body")
    }

    init(_ tree: JSONTree, _ name: String) throws(Rejection) {
        guard let all = tree.membersIfAny else { throw Self.wrong(name, "an object") }
        let pairs = all.filter { $0.value != .null }.map { (Self.folded($0.name), $0.value) }
        members = Dictionary(pairs) { $1 }
    }

    private static func folded(_ key: String) -> String { key.lowercased().filter { $0 != "_" } }

    private static func wrong(_ key: String, _ kind: String) -> Rejection {
        Rejection("Request decode failed: \(key) must be \(kind)")
    }

    private func read<Value>(_ key: String, _ kind: String, _ convert: (JSONTree) -> Value?)
        throws(Rejection) -> Value?
    {
        guard let tree = members[Self.folded(key)] else { return nil }
        guard let value = convert(tree) else { throw Self.wrong(key, kind) }
        return value
    }

    /// Whether the key has a value other than the zero value of its type.
    func has(_ key: String) -> Bool {
        members[Self.folded(key)].map(Self.isSet) ?? false
    }

    var isEmpty: Bool { !members.values.contains(where: Self.isSet) }

    private static func isSet(_ tree: JSONTree) -> Bool {
        switch tree {
        case .null, .boolean(false), .integer(0), .text(""), .list([]): false
        case .object(let members): members.contains { isSet($0.value) }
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
        guard text.utf8.count <= PackedKey.fieldBytesMax, KeyField.isSound(text.utf8.span) else {
            throw Self.wrong(key, "at most 255 bytes, without control characters")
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
        let nanoseconds = try read(key, "a duration like \"10s\"") { tree -> Int64? in
            if let text = tree.textIfAny { return text.isEmpty ? 0 : GoDuration.nanoseconds(text) }
            return tree.integerIfAny.flatMap { $0 < 0 ? nil : $0 }
        }
        return nanoseconds.flatMap { $0 == 0 ? nil : Int($0 / Duration.millisecond) }
    }

    func texts(_ key: String) throws(Rejection) -> [String] {
        try read(key, "a list of strings", Self.texts) ?? []
    }

    static func texts(_ tree: JSONTree) -> [String]? {
        let texts = tree.items.compactMap(\.textIfAny)
        return texts.count == tree.itemsIfAny?.count ? texts : nil
    }

    func object(_ key: String) throws(Rejection) -> ConsulObject? {
        try members[Self.folded(key)].map { tree throws(Rejection) in try ConsulObject(tree, key) }
    }

    func objects(_ key: String) throws(Rejection) -> [ConsulObject] {
        let items = try read(key, "a list", \.itemsIfAny) ?? []
        return try items.map { tree throws(Rejection) in try ConsulObject(tree, "each of \(key)") }
    }

    /// The members of an object whose keys are the client's own.
    func map(_ key: String) throws(Rejection) -> [JSONTree.Member] {
        try read(key, "an object", \.membersIfAny) ?? []
    }
}
