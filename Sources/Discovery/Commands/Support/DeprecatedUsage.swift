internal import DiscoveryShared

/// Applies the table of aliases to the command line and to the environment of a command.
package enum DeprecatedUsage {
    package static func warn(_ warning: String) {
        StandardStream.error.write(line: "warning: \(warning)")
    }

    /// The arguments with old flags in their present spelling. What follows `--` belongs to another
    /// program and stays as it is.
    package static func rewrite(_ arguments: [String]) -> (arguments: [String], warnings: [String])
    {
        guard let command = arguments.first else { return (arguments, []) }
        let flags = Aliases.flags.filter { $0.commands.contains(command) }
        let own = arguments.prefix { $0 != "--" }
        var (rewritten, warnings) = ([String](), [String]())
        var rest = own
        while let word = rest.popFirst() {
            // Without a value, --version asks for the version of this program.
            guard let flag = flags.first(where: { $0.old == name(of: word) }),
                let value = takeValue(of: word, from: &rest)
            else {
                rewritten.append(word)
                continue
            }
            let isRenamed = flag.old != flag.new
            if isRenamed, own.contains(where: { name(of: $0) == flag.new }) {
                warnings.append(
                    Aliases.Name(old: flag.old, new: flag.new).warning(isOverruled: true))
                continue
            }
            let newValue = flag.unit.map { adding($0, to: value) } ?? value
            // The parser takes a value that begins with a dash only behind an equals sign.
            rewritten +=
                newValue.hasPrefix("-") ? ["\(flag.new)=\(newValue)"] : [flag.new, newValue]
            if isRenamed || newValue != value {
                let change = Aliases.Name(
                    old: "\(flag.old) \(value)", new: "\(flag.new) \(newValue)")
                warnings.append(change.warning(isOverruled: false))
            }
        }
        return (rewritten + arguments[own.endIndex...], warnings)
    }

    /// The variable that names the nodes, and its value. Nil if there is none. Warns about the old
    /// name.
    static func nodesVariable() -> (name: String, value: String)? {
        let alias = Aliases.nodesVariable
        let new = Environment[alias.new].map { (name: alias.new, value: $0) }
        guard let old = Environment[alias.old] else { return new }
        warn(alias.warning(isOverruled: new != nil))
        return new ?? (alias.old, old)
    }

    private static func name(of word: String) -> Substring { word.prefix { $0 != "=" } }

    /// The value in `--flag=value`, or else the next word unless that is a flag.
    private static func takeValue(of word: String, from rest: inout ArraySlice<String>) -> String? {
        if let sign = word.firstIndex(of: "=") { return String(word[sign...].dropFirst()) }
        guard let next = rest.first, next == "-" || !next.hasPrefix("-") else { return nil }
        return rest.removeFirst()
    }

    /// Gives a bare number its unit. `0` is a valid time without one.
    private static func adding(_ unit: String, to value: String) -> String {
        guard value != "0", let number = Int(value) else { return value }
        return "\(number)\(unit)"
    }
}
