internal import DiscoveryWire

/// One thing that is wrong in a configuration: where, which key, what was found, what is allowed.
enum ConfigurationError: Error, Equatable, CustomStringConvertible {
    case unreadable(path: String, reason: String)
    case notTOML(path: String, line: Int, column: Int, reason: String)
    /// A key, or a whole table, that means nothing.
    case unknownKey(origin: String, key: String, nearest: String?)
    /// The same key twice, in different letters.
    case repeatedKey(origin: String, key: String, other: String)
    /// A key without a value and without a default. `elsewhere`: what else can set it.
    case missing(origin: String, key: String, elsewhere: String)
    /// A value outside of what its key allows.
    case invalid(origin: String, key: String, found: String, allowed: String)
    /// A change that is not made, and why.
    case refused(String)

    var description: String {
        switch self {
        case .refused(let reason):
            return reason
        case .unreadable(let path, let reason):
            return "\(path): cannot be read: \(reason)"
        case .notTOML(let path, let line, let column, let reason):
            return "\(path): line \(line), column \(column): not TOML: \(reason)"
        case .unknownKey(let origin, let key, let nearest):
            let suggestion = nearest.map { "; did you mean \($0)?" } ?? ""
            return "\(origin): \(key): no such key\(suggestion)"
        case .repeatedKey(let origin, let key, let other):
            return "\(origin): \(key) and \(other) are the same, because letter case makes no "
                + "difference; remove one of them"
        case .invalid(let origin, let key, let found, let allowed):
            return "\(origin): \(Message.wrong(key, found, mustBe: allowed))"
        case .missing(let origin, let key, let elsewhere):
            let sentence =
                "\(key) is required; set it with \(elsewhere), or in the configuration file"
            return origin == SettingReader.builtIn ? sentence : "\(origin): \(sentence)"
        }
    }
}

/// Everything that is wrong in a configuration, in the order of the settings.
package struct ConfigurationProblems: Error, Equatable, CustomStringConvertible {
    var all: [ConfigurationError]

    /// One line per problem.
    package var description: String { all.map(\.description).joined(separator: "\n") }
}

extension ConfigurationProblems {
    init(_ refusal: String) { self.init(all: [.refused(refusal)]) }
}

/// The values that a key allows, in the words of an error.
enum Rule {
    static let address = "an address like \"10.0.0.1:7171\""
    static let addresses =
        "a list of addresses that other nodes can reach, like [\"10.0.0.1:7171\"]"
    static let reachableAddress = "an address that other nodes can reach, like \"10.0.0.1:7171\""
    static let addressRanges =
        "a list of IP addresses and ranges, like [\"10.0.0.1\", \"10.1.0.0/16\", "
        + "\"2001:db8::/32\"], where a range begins with its first address"
    static let boolean = "true or false"
    static let day = "a valid date like 2027-06-01 (unquoted in a file)"
    static let duration = "a duration like \"250ms\", \"40s\" or \"2m\""
    static let name =
        "a name of at most \(NodeIdentity.nameBytesMax) bytes without spaces or control characters"
    static let path = "a path without zero bytes, or \"\" for none"
    static let table = "a table"

    static func range(_ range: ClosedRange<Int>) -> String {
        "a whole number from \(range.lowerBound) to \(range.upperBound)"
    }

    /// `"map" or "array"`.
    static func choice(_ cases: [String]) -> String {
        cases.map { "\"\($0)\"" }.joined(separator: " or ")
    }

    static func count(_ max: Int, of what: String) -> String { "at most \(max) \(what)" }
}
