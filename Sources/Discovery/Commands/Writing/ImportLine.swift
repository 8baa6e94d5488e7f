internal import DiscoveryCore
internal import DiscoveryWire

/// One line of an import, and how it differs from what the registry has.
struct ImportLine {
    struct Difference {
        let field: String
        let registered: JSONTree
        let wanted: JSONTree
    }

    let number: Int
    let instance: JSONTree
    let isNew: Bool
    /// Empty for a new instance.
    let differences: [Difference]

    var name: String { HeldInstances.name(of: instance) }

    var text: String {
        let changes = differences.map { "\($0.field) \($0.registered.json) -> \($0.wanted.json)" }
        return isNew ? "+ \(name)" : "~ \(name): \(changes.joined(separator: ", "))"
    }

    var tree: JSONTree {
        let fields = differences.map {
            ($0.field, JSONTree.record(["before": $0.registered, "after": $0.wanted]))
        }
        let key = ["env", "appid", "zone", "hostname"].map { ($0, instance[$0]) }
        return JSONTree.record(Dictionary(key) { $1 }).adding([
            "line": .count(number), "new": .boolean(isNew),
            "differences": .record(Dictionary(fields) { $1 }),
        ])
    }

    /// Asks for each app, because a token may be good for some apps only.
    static func compare(_ lines: [(line: Int, instance: JSONTree)], at registry: RegistryConnection)
        throws(CommandFailure) -> [ImportLine]
    {
        var held: [[String]: [String: JSONTree]] = [:]
        for app in Set(lines.map { [$0.instance["env"].text, $0.instance["appid"].text] }) {
            let fields = [
                ("env", app[0]), ("appid", app[1]), ("status", "3"), ("format", "liveness"),
            ]
            let answer = try registry.get(.fetchs, fields)
            if answer.code == -404 { continue }
            let states = InstanceStates(try answer.checked(""))
            for instance in answer.data[app[1]].instancesByZone.flatMap(\.value.items) {
                var values = values(of: instance)
                // A drain or a failure is no difference: a registration would put a dead instance
                // back into traffic.
                values["status"] = states.causes(of: instance).map {
                    .integer($0.contains(Cause.client.name) ? 2 : 1)
                }
                held[HeldInstances.key(of: instance)] = values
            }
        }
        return lines.map { number, instance in
            let (old, new) = (held[HeldInstances.key(of: instance)], values(of: instance))
            let names = old.map { Set($0.keys).union(new.keys.filter { $0 != "status" }) } ?? []
            let differences = names.sorted().filter { old?[$0] != new[$0] }.map {
                Difference(field: $0, registered: old?[$0] ?? .null, wanted: new[$0] ?? .null)
            }
            return ImportLine(
                number: number, instance: instance, isNew: old == nil, differences: differences)
        }
    }

    private static let addedKeys =
        [Health.markKey, DrainMark.key]
        + Orders.Kind.allCases.map { String(decoding: $0.entry(nil).key, as: UTF8.self) }

    /// The fields as a node would store them, without what it adds to the metadata.
    private static func values(of instance: JSONTree) -> [String: JSONTree] {
        var values: [String: JSONTree] = ["addrs": instance["addrs"], "status": instance["status"]]
        for name in ["region", "version"] { values[name] = .text(instance[name].text) }
        for entry in instance["metadata"].members
        where !addedKeys.contains(entry.name) {
            let text = entry.value == .null ? "" : entry.value.textIfAny ?? entry.value.json
            values["metadata.\(entry.name)"] = .text(text)
        }
        return values
    }

    /// Names two lines for one instance, which would undo each other in every update.
    static func repetition(in lines: [ImportLine]) -> String? {
        var numbers: [[String]: Int] = [:]
        for line in lines {
            let key = HeldInstances.key(of: line.instance)
            guard let first = numbers.updateValue(line.number, forKey: key) else { continue }
            return Message.shown("line \(line.number): \(line.name) is in line \(first) too")
        }
        return nil
    }
}
