internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A value in the body of a registration, with its place for error messages.
///
/// Clients send numbers and booleans as text too. In XML, an empty element is an empty text.
/// An optional value of the wrong type counts as missing and is noted for the log, because a
/// refusal would keep the whole instance unlisted.
struct EurekaField {
    /// The values of one body that are not what Eureka expects.
    final class Notes { var sentences: [String] = [] }

    let notes: Notes
    let tree: JSONTree
    private let parentPath: String
    private let name: String

    init(body: JSONTree) { self.init(body, named: "", in: "", notes: Notes()) }

    private init(_ tree: JSONTree, named name: String, in parentPath: String, notes: Notes) {
        (self.tree, self.name, self.parentPath, self.notes) = (tree, name, parentPath, notes)
    }

    /// Such as `instance.leaseInfo.durationInSecs`; empty for the whole body.
    private var path: String { parentPath.isEmpty ? name : "\(parentPath).\(name)" }

    subscript(name: String) -> EurekaField {
        EurekaField(tree[name], named: name, in: path, notes: notes)
    }

    func requiredObject(_ name: String, _ expected: String) throws(Rejection) -> EurekaField {
        let field = try required(name, expected)
        guard field.tree.membersIfAny != nil else { throw field.wrong(mustBe: expected) }
        return field
    }

    /// Without blanks around it, unless it has nothing else.
    func requiredText(_ name: String, _ expected: @autoclosure () -> String) throws(Rejection)
        -> String
    {
        if let text = self[name].scalar, !text.isEmpty {
            return text.trimmed.isEmpty ? text : text.trimmed
        }
        throw try required(name, expected()).wrong(mustBe: expected())
    }

    /// The member, which has to be there. `expected` completes "it must be".
    private func required(_ name: String, _ expected: String) throws(Rejection) -> EurekaField {
        let field = self[name]
        guard field.isBlank else { return field }
        let state = field.tree == .null ? "missing" : "empty"
        throw Rejection(Message.wrong(field.path, state, mustBe: expected))
    }

    func wrong(mustBe expected: String) -> Rejection {
        Rejection(Message.wrong(path, (isLeaf ? tree["$"] : tree).found, mustBe: expected))
    }

    func note(mustBe expected: String) { notes.sentences.append(wrong(mustBe: expected).message) }

    // MARK: Values

    /// Whether the value is the member `$`, beside attributes.
    private var isLeaf: Bool { tree["$"] != .null }

    private var scalar: String? { tree.scalarText ?? tree["$"].scalarText }

    /// PHP and Lua write an empty map as a list.
    private var isBlank: Bool {
        tree == .null || tree == .list([]) || tree.scalarText?.trimmed.isEmpty == true
    }

    /// Without blanks around it. Nil if it is missing or empty.
    func text() -> String? {
        if scalar == nil, !isBlank { note(mustBe: "a text") }
        return (scalar?.trimmed).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Throws for a text or a number that does not fit.
    func number<Number: FixedWidthInteger>() throws(Rejection) -> Number? {
        if let number = (tree.integerIfAny ?? tree["$"].integerIfAny).flatMap(Number.init(exactly:))
        {
            return number
        }
        // An object with attributes alone has no value.
        if isBlank || scalar?.trimmed.isEmpty == true
            || tree.membersIfAny?.allSatisfy({ $0.name.hasPrefix("@") || $0.value == .null })
                == true
        {
            return nil
        }
        let expected = "a whole number up to \(Number.max)"
        guard let digits = scalar?.filter({ !$0.isWhitespace }) else {
            note(mustBe: expected + #", alone or under the key "$""#)
            return nil
        }
        // Some languages write every number with a point.
        guard let number = Number(digits.dropLast(digits.hasSuffix(".0") ? 2 : 0)) else {
            throw wrong(mustBe: expected)
        }
        return number
    }

    /// An unknown word is false, as in Java.
    func flag() -> Bool? {
        guard let word = text()?.lowercased() else { return nil }
        if !["true", "1", "false", "0"].contains(word) { note(mustBe: "true or false") }
        return word == "true" || word == "1"
    }

    /// Itself. What is no object has no members.
    func object() -> EurekaField {
        if !isBlank, tree.membersIfAny == nil { note(mustBe: "an object") }
        return self
    }

    /// Java marks an empty map with `@class`.
    func map() -> [String: String] {
        let pairs = object().tree.members.filter { $0.name != "@class" && $0.name != "$" }
            .map { ($0.name, $0.value.scalarText ?? ($0.value == .null ? "" : $0.value.json)) }
        return Dictionary(pairs) { $1 }
    }
}
