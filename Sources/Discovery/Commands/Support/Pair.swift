internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire

/// Pairs on the command line: `--meta key=value`.
struct Pair: ExpressibleByArgument {
    let key: String
    let value: String

    init(key: String, value: String) { (self.key, self.value) = (key, value) }

    init?(argument: String) {
        guard let sign = argument.firstIndex(of: "="), sign > argument.startIndex else {
            return nil
        }
        key = String(argument[..<sign])
        value = String(argument[argument.index(after: sign)...])
    }

    /// Throws a usage error for a padded key, or a weight that clients would replace.
    static func check(_ pairs: [Pair]) throws {
        try NameArgument.check(pairs.map { ("a key of --meta", $0.key) })
        for pair in pairs where pair.key == "weight" {
            guard Balancing.validWeight(pair.value.utf8.span) == nil else { continue }
            throw ValidationError(
                "Clients treat weight=\(Message.shown(pair.value)) as the default weight, 10: "
                    + "give a whole number above 0. To stop traffic to an instance, use discovery "
                    + "drain.")
        }
    }

    /// The pairs as JSON, which is how the registry takes metadata.
    static func json(_ pairs: [Pair]) -> String {
        JSONTree.record(Dictionary(pairs.map { ($0.key, .text($0.value)) }) { $1 }).json
    }
}
