internal import DiscoveryCore
internal import DiscoveryWire

/// The instances of a listing, with their states.
struct InstanceTable {
    let rows: [(instance: API.Instance, standing: API.NotServing)]
    private let standings: [API.Key: API.NotServing]

    init(_ listing: API.Listing) {
        rows = listing.rows
        standings = Dictionary(rows.map { ($0.instance.key, $0.standing) }) { $1 }
    }

    /// Prints nothing, not even a header, if there are no instances.
    func show() throws(CommandFailure) {
        let causes = rows.map(Self.cause)
        let hasCauses = causes.contains { !$0.isEmpty }
        var table = TextTable(
            ["APP", "ZONE", "HOSTNAME", "STATE", "WEIGHT", "VERSION", "ADDRS"]
                + (hasCauses ? ["CAUSE"] : []))
        for ((instance, standing), cause) in zip(rows, causes) {
            let cells = [
                instance.key.appid, instance.key.zone, instance.key.hostname, standing.state,
                instance.metadata["weight"]?.orDash ?? "-", instance.version.orDash,
                instance.addrs.joined(separator: " "),
            ]
            table.add(cells + (hasCauses ? [cause.orDash] : []))
        }
        if !rows.isEmpty { try table.show() }
        for appID in Set(rows.filter(\.standing.isFailingOpen).map(\.standing.appid)).sorted() {
            CommandOutput.note(InstanceStory.failingOpen(appID))
        }
    }

    /// The mark has the warning of a serving instance, and all that a bilibili node explains.
    static func cause(of instance: API.Instance, _ standing: API.NotServing) -> String {
        standing.explanation ?? instance.metadata[Health.markKey] ?? ""
    }

    /// Gives each instance in the tree its `state` and its `liveness`.
    func annotating(_ tree: JSONTree) -> JSONTree {
        if let items = tree.itemsIfAny { return .list(items.map(annotating)) }
        guard let members = tree.membersIfAny else { return tree }
        if let key = API.Key(tree), let standing = standings[key] {
            return tree.adding([
                "state": .text(standing.state), "liveness": .text(standing.liveness),
            ])
        }
        return .object(members.map { .init(name: $0.name, value: annotating($0.value)) })
    }
}
