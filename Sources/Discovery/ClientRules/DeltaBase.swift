internal import DiscoveryJSONAndForms

/// The list of one app as a node has sent it, to which its deltas are applied.
struct DeltaBase: Sendable {
    let cursor: String
    /// By zone and hostname.
    private var instances: [ExactName: [ExactName: JSONTree]] = [:]
    private var schedule: JSONTree

    /// Nil if the list has no cursor, like those of bilibili nodes.
    init?(_ list: JSONTree) {
        guard let cursor = list["cursor"].textIfAny else { return nil }
        (self.cursor, schedule) = (cursor, list["scheduler"])
        for zone in list["instances"].members { put(zone.value.items) }
    }

    /// Nil if the delta is not for this list.
    func applying(_ delta: JSONTree) -> DeltaBase? {
        guard delta["base"].textIfAny == cursor, var next = DeltaBase(delta) else { return nil }
        next.instances = instances
        if !delta.members.contains(where: { $0.name == "scheduler" }) { next.schedule = schedule }
        for gone in delta["removed"].items {
            let zone = gone["zone"].text.exact
            next.instances[zone]?[gone["hostname"].text.exact] = nil
            if next.instances[zone]?.isEmpty == true { next.instances[zone] = nil }
        }
        next.put(delta["changed"].items)
        return next
    }

    private mutating func put(_ changed: [JSONTree]) {
        for instance in changed {
            instances[instance["zone"].text.exact, default: [:]][instance["hostname"].text.exact] =
                instance
        }
    }

    /// As a node writes a whole list, but without the zones that have no instance in it.
    func list(latest: JSONTree) -> JSONTree {
        func sorted<Value>(_ values: [ExactName: Value]) -> [(key: ExactName, value: Value)] {
            values.sorted { $0.key < $1.key }
        }
        let zones = sorted(instances).map {
            JSONTree.Member(name: $0.key.description, value: .list(sorted($0.value).map(\.value)))
        }
        let members = [
            ("instances", .object(zones)), ("latest_timestamp", latest), ("scheduler", schedule),
        ]
        return .object(
            members.filter { $0.1 != .null }.map { JSONTree.Member(name: $0, value: $1) })
    }
}
