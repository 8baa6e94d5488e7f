internal import DiscoveryCore
internal import DiscoveryWire

/// How an instance in the registry differs from its source.
enum InstanceChange {
    typealias Field = (name: String, before: JSONTree, after: JSONTree)

    case added
    /// Sorted by name.
    case changed([Field])
    case removed

    /// Nil if there is no difference.
    init?(from old: WantedInstance?, to new: WantedInstance?) {
        if old == new { return nil }
        guard let old, let new else {
            self = old == nil ? .added : .removed
            return
        }
        let (before, after) = (Self.values(of: old), Self.values(of: new))
        self = .changed(
            Set(before.keys).union(after.keys).sorted().filter { before[$0] != after[$0] }
                .map { ($0, before[$0].tree, after[$0].tree) })
    }

    var isAddition: Bool { if case .added = self { true } else { false } }
    var fields: [Field] { if case .changed(let fields) = self { fields } else { [] } }

    /// `title`: the name of the instance.
    func text(for title: String) -> String {
        switch self {
        case .added: "+ \(title)"
        case .removed: "- \(title)"
        case .changed(let fields):
            "~ \(title): " + fields.map { "\($0) \($1.json) -> \($2.json)" }.joined(separator: ", ")
        }
    }

    private static func values(of instance: WantedInstance) -> [String: JSONTree] {
        let own = [
            ("addrs", instance.addresses.tree), ("status", Int(instance.status.rawValue).tree),
            ("region", instance.region.tree), ("version", instance.version.tree),
        ]
        return Dictionary(own + instance.metadata.map { ("metadata.\($0)", $1.tree) }) { $1 }
    }
}
