internal import DiscoveryCore
internal import DiscoveryWire

/// One line of an import, and how it differs from what the registry has.
struct ImportLine {
    let number: Int
    let instance: API.Instance
    private(set) var isNew = true
    /// Sorted by field, and empty for a new instance.
    private(set) var differences: [(field: String, before: JSONTree, after: JSONTree)] = []
    /// Why the node would refuse to change the instance.
    private(set) var refusal: String?
    /// Nodes before release 1.5 can only replace a whole instance.
    private(set) var route = Route.register

    init(number: Int, instance: API.Instance) { (self.number, self.instance) = (number, instance) }

    var text: String {
        let changes = differences.map { "\($0) \($1.json) -> \($2.json)" }
        return isNew
            ? "+ \(instance.title)" : "~ \(instance.title): \(changes.joined(separator: ", "))"
    }

    var tree: JSONTree {
        let fields = differences.map { ($0, JSONTree.record(["before": $1, "after": $2])) }
        return instance.key.tree.adding([
            "line": .count(number), "new": .boolean(isNew), "differences": JSONMap(fields).tree,
        ])
    }

    /// Asks for each app, because a token may be good for some apps only.
    static func compare(_ lines: inout [ImportLine], at registry: RegistryConnection)
        throws(CommandFailure)
    {
        for indices in Dictionary(
            grouping: lines.indices, by: { lines[$0].instance.key.names.prefix(2) }
        ).values {
            let key = lines[indices[0]].instance.key
            let all = try HeldInstances.of(
                API.AppName(env: key.env, appid: key.appid), at: registry)
            let held = Dictionary(all.map { ($0.key.names, $0) }) { $1 }
            for index in indices {
                guard let old = held[lines[index].instance.key.names] else { continue }
                try lines[index].compare(with: old, at: registry)
            }
        }
    }

    /// Only the node knows what it would make of a line that is not exactly what it has.
    private mutating func compare(with old: API.Instance, at registry: RegistryConnection)
        throws(CommandFailure)
    {
        isNew = false
        note(from: old, to: instance)
        if differences.isEmpty { return }
        guard let answer = try registry.askIfServed(.edit, instance.fields + [("dry_run", "true")])
        else {
            let kept = Orders.Kind.allCases.map {
                "metadata." + String(decoding: $0.entry(nil).key, as: UTF8.self)
            }
            note(from: old, to: instance.unmarked(status: nil))
            return differences.removeAll { kept.contains($0.field) }
        }
        route = .edit
        switch answer.code {
        case -404: (isNew, differences) = (true, [])
        case -400: refusal = answer.message
        default:
            let edit = try answer.data(API.Edit.self)
            note(from: edit.before, to: edit.after)
        }
    }

    private mutating func note(from before: API.Instance, to after: API.Instance) {
        func values(of instance: API.Instance) -> [String: JSONTree] {
            let own = [
                ("addrs", instance.addrs.tree), ("status", instance.status.tree),
                ("region", instance.region.tree), ("version", instance.version.tree),
            ]
            return Dictionary(
                own + instance.metadata.entries.map { ("metadata.\($0.name)", $0.value.tree) }
            ) { $1 }
        }
        let (old, new) = (values(of: before), values(of: after))
        differences = Set(old.keys).union(new.keys).sorted().filter { old[$0] != new[$0] }
            .map { ($0, old[$0].tree, new[$0].tree) }
    }
}
