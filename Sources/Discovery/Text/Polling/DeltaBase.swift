/// The list of one app as a node has sent it, to which its deltas are applied.
struct DeltaBase: Sendable {
    let cursor: String
    /// By zone and hostname. Bytes, because strings that differ may be equal to Swift.
    private var instances: [[UInt8]: [[UInt8]: JSONTree]] = [:]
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
            let zone = gone.name("zone")
            next.instances[zone]?[gone.name("hostname")] = nil
            if next.instances[zone]?.isEmpty == true { next.instances[zone] = nil }
        }
        next.put(delta["changed"].items)
        return next
    }

    private mutating func put(_ changed: [JSONTree]) {
        for instance in changed {
            instances[instance.name("zone"), default: [:]][instance.name("hostname")] = instance
        }
    }

    /// As a node writes a whole list, but without the zones that have no instance in it.
    func list(latest: JSONTree) -> JSONTree {
        func sorted<Value>(_ values: [[UInt8]: Value]) -> [(key: [UInt8], value: Value)] {
            values.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        }
        let zones = sorted(instances).map {
            JSONTree.Member(
                name: String(decoding: $0.key, as: UTF8.self),
                value: .list(sorted($0.value).map(\.value)))
        }
        let members = [
            ("instances", .object(zones)), ("latest_timestamp", latest), ("scheduler", schedule),
        ]
        return .object(
            members.filter { $0.1 != .null }.map { JSONTree.Member(name: $0, value: $1) })
    }
}

extension JSONTree {
    fileprivate func name(_ member: String) -> [UInt8] { Array(self[member].text.utf8) }
}
