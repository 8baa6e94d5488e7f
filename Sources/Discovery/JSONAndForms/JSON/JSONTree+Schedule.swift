extension JSONTree {
    /// The weights of zones, by the zone of the caller. Nodes write them in one of two shapes: an
    /// array and an object. Empty if any part cannot be read, because half a schedule is worse than
    /// none.
    package var schedule: [String: [String: Int64]] {
        let rules: [(String, [String: Int64]?)] =
            if let list = itemsIfAny {
                list.map { rule in (rule["src"].text, Self.shares(rule["dst"]) { $0 }) }
            } else {
                self["clients"].members.map { client in
                    (client.name, Self.shares(client.value["zones"]) { $0["weight"] })
                }
            }
        var schedule: [String: [String: Int64]] = [:]
        for (caller, shares) in rules {
            guard let shares else { return [:] }
            schedule[caller] = shares
        }
        return schedule
    }

    private static func shares(
        _ zones: JSONTree, _ weight: (JSONTree) -> JSONTree
    ) -> [String: Int64]? {
        guard let zones = zones.membersIfAny else { return nil }
        var shares: [String: Int64] = [:]
        for zone in zones {
            guard let weight = weight(zone.value).integerIfAny else { return nil }
            shares[zone.name] = weight
        }
        return shares
    }
}
