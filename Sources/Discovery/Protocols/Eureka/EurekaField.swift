internal import DiscoveryShared
internal import DiscoveryWire

/// A value in the body of a register, with its place for error messages.
///
/// Clients send numbers and booleans as text too. In XML, an empty element is an empty text.
struct EurekaField {
    let tree: JSONTree
    /// Such as `instance.leaseInfo.durationInSecs`; empty for the whole body.
    let path: String

    init(body: JSONTree) { (tree, path) = (body, "") }

    private init(_ tree: JSONTree, path: String) { (self.tree, self.path) = (tree, path) }

    subscript(name: String) -> EurekaField {
        EurekaField(tree[name], path: path.isEmpty ? name : "\(path).\(name)")
    }

    /// The member, which has to be there. `expected` completes "it must be".
    func required(_ name: String, _ expected: String) throws(Rejection) -> EurekaField {
        let field = self[name]
        guard field.isBlank else { return field }
        let found = tree.members.first { Self.meant(by: $0.name, among: [name]) != nil }
        let hint = found.map { "; is \(Message.quote($0.name)) meant to be \(name)?" } ?? ""
        let state = field.tree == .null ? "missing" : "empty"
        throw Rejection(Message.wrong(field.path, state, mustBe: expected) + hint)
    }

    func wrong(mustBe expected: String) -> Rejection {
        Rejection(Message.wrong(path, (isLeaf ? tree["$"] : tree).found, mustBe: expected))
    }

    /// Sentences about the keys that are not known, but nearly one that is and that is missing.
    /// Eureka ignores unknown keys, and newer clients have more.
    func misspellings(known: [String], ignored: Set<String> = []) -> [String] {
        let missing = known.filter { tree[$0] == .null }
        return tree.members.prefix(64).map(\.name)
            .filter { !known.contains($0) && !ignored.contains($0) }
            .compactMap { name in
                Self.meant(by: name, among: missing).map {
                    "\(path).\(Message.quote(name)) is not known; did you mean \($0)?"
                }
            }
    }

    private static func meant(by word: String, among names: [String]) -> String? {
        names.contains(word) ? nil : Spelling.nearest(to: word, among: names)
    }

    // MARK: Values

    /// Whether the value is the member `$`, beside attributes.
    private var isLeaf: Bool { tree["$"] != .null }

    private var scalar: String? { tree.scalarText ?? tree["$"].scalarText }

    /// PHP and Lua write an empty map as a list.
    private var isBlank: Bool {
        tree == .null || tree == .list([]) || tree.scalarText?.trimmed.isEmpty == true
    }

    /// Without blanks around it. Nil if it is missing or empty.
    func text() throws(Rejection) -> String? {
        if isBlank { return nil }
        guard let text = scalar?.trimmed else { throw wrong(mustBe: "a text") }
        return text.isEmpty ? nil : text
    }

    func number<Number: FixedWidthInteger>() throws(Rejection) -> Number? {
        // An object with attributes alone has no value.
        if isBlank || scalar?.trimmed.isEmpty == true
            || tree.membersIfAny?.allSatisfy({ $0.name.hasPrefix("@") || $0.value == .null })
                == true
        {
            return nil
        }
        // Some languages write every number with a point.
        let digits = scalar?.trimmed ?? ""
        guard let number = Number(digits.dropLast(digits.hasSuffix(".0") ? 2 : 0)) else {
            let form = tree.membersIfAny != nil && !isLeaf ? #", alone or under the key "$""# : ""
            throw wrong(mustBe: "a whole number up to \(Number.max)\(form)")
        }
        return number
    }

    func flag() throws(Rejection) -> Bool? {
        switch try text()?.lowercased() {
        case nil: nil
        case "true": true
        case "false": false
        default: throw wrong(mustBe: "true or false")
        }
    }

    /// Itself, unless it is there and is no object.
    func object() throws(Rejection) -> EurekaField {
        guard isBlank || tree.membersIfAny != nil else { throw wrong(mustBe: "an object") }
        return self
    }

    /// Java marks an empty map with `@class`.
    func map() throws(Rejection) -> [String: String] {
        let pairs = try object().tree.members.filter { $0.name != "@class" && $0.name != "$" }
            .map { ($0.name, $0.value.scalarText ?? ($0.value == .null ? "" : $0.value.json)) }
        return Dictionary(pairs) { $1 }
    }
}

extension String {
    fileprivate var trimmed: String {
        guard let last = lastIndex(where: { !$0.isWhitespace }) else { return "" }
        return String(self[...last].drop(while: \.isWhitespace))
    }
}
