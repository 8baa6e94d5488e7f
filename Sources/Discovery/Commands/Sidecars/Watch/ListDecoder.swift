internal import DiscoveryWire

/// Decodes the lists of polls. A delta leaves most instances as they were, so only the others are
/// decoded again.
struct ListDecoder {
    /// The last instances of each app and zone.
    private var known: [ExactName: [ExactName: (trees: [JSONTree], instances: [API.Instance])]] =
        [:]

    mutating func lists(in data: JSONTree) throws(Rejection) -> JSONMap<API.App> {
        JSONMap(
            try data.members.map { app throws(Rejection) in
                (app.name, try list(of: app))
            })
    }

    private mutating func list(of app: JSONTree.Member)
        throws(Rejection) -> API.App
    {
        let old = known.removeValue(forKey: app.name.exact) ?? [:]
        let zones = app.value["instances"].members
        // A node that is set up for brpc has another shape.
        if zones.isEmpty { return try API.App(json: app.value) }
        var list = try API.App(json: app.value.adding(["instances": .object([])]))
        list.zones = JSONMap(
            try zones.map { zone throws(Rejection) in
                var instances = old[zone.name.exact]?.instances ?? []
                let trees = zone.value.items
                let (gone, new) = (old[zone.name.exact]?.trees ?? []).differingRange(from: trees)
                instances.replaceSubrange(gone, with: try trees[new].map(API.Instance.init(json:)))
                known[app.name.exact, default: [:]][zone.name.exact] = (trees, instances)
                return (zone.name, instances)
            })
        return list
    }
}

extension Array where Element: Equatable {
    /// What is left of each array without the beginning and the end that both have.
    func differingRange(from other: Self) -> (own: Range<Int>, other: Range<Int>) {
        let start = zip(self, other).prefix(while: ==).count
        let end = zip(self[start...].reversed(), other[start...].reversed()).prefix(while: ==).count
        return (start..<count - end, start..<other.count - end)
    }
}
