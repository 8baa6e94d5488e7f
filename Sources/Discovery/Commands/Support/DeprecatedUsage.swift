internal import DiscoveryShared

/// Warns about the aliases that the command line parser does not handle.
enum DeprecatedUsage {
    static func warn(_ warning: String) {
        StandardStream.error.write(line: "warning: \(warning)")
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
}
