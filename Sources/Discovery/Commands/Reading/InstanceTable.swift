internal import DiscoveryCore
internal import DiscoveryWire

/// The instances of a listing, with their states.
struct InstanceTable {
    let rows: [(instance: API.Instance, standing: API.Standing)]
    private let standings: [[String]: API.Standing]

    init(_ listing: API.Listing) {
        rows = listing.rows
        standings = Dictionary(rows.map { ($0.instance.key.names, $0.standing) }) { $1 }
    }

    /// Prints nothing, not even a head, if there are no instances.
    func show() throws(CommandFailure) {
        let hasLiveness = rows.contains { $0.standing.liveness != Liveness.healthy.name }
        let hasHealth = rows.contains { $0.instance.metadata[Health.markKey] != nil }
        var table = TextTable(
            ["APP", "ZONE", "HOSTNAME", "STATUS", "WEIGHT", "VERSION", "ADDRS"]
                + (hasLiveness ? ["LIVENESS"] : []) + (hasHealth ? ["HEALTH"] : []))
        for (instance, standing) in rows {
            var cells = [
                instance.key.appid, instance.key.zone, instance.key.hostname,
                instance.isUp ? "up" : standing.state, instance.metadata["weight"]?.orDash ?? "-",
                instance.version.orDash, instance.addrs.joined(separator: " "),
            ]
            if hasLiveness { cells.append(standing.liveness) }
            if hasHealth { cells.append(instance.metadata[Health.markKey]?.orDash ?? "-") }
            table.add(cells)
        }
        if !rows.isEmpty { try table.show() }
        for appID in Set(rows.filter(\.standing.isFailingOpen).map(\.standing.appid)).sorted() {
            CommandOutput.note(InstanceStory.failingOpen(appID))
        }
    }

    /// Gives each instance in the tree its `state` and its `liveness`.
    func annotating(_ tree: JSONTree) -> JSONTree {
        if let items = tree.itemsIfAny { return .list(items.map(annotating)) }
        guard let members = tree.membersIfAny else { return tree }
        if let key = API.Key(tree), let standing = standings[key.names] {
            return tree.adding([
                "state": .text(standing.state), "liveness": .text(standing.liveness),
            ])
        }
        return .object(members.map { .init(name: $0.name, value: annotating($0.value)) })
    }
}
