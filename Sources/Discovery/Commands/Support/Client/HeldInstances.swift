internal import DiscoveryCore
internal import DiscoveryWire

/// The instances that a node holds. A node before release 1.5 leaves out the unlisted ones.
enum HeldInstances {
    /// Reading some million instances takes a while, and a first node may be frozen.
    static let seconds = 3 * Route.fetchAll.seconds

    /// In an order that all nodes share. `format`: that of `fetch/all`.
    static func all(
        format: String = "held", withNodes: Bool = false, at registry: RegistryConnection
    )
        throws(CommandFailure) -> [API.Instance]
    {
        try registry.ask(.fetchAll, [("format", format)]).data(JSONMap<[API.Instance]>.self).entries
            .flatMap { $0.name == ClusterNode.app && !withNodes ? [] : $0.value }
    }

    /// The instances of one app, as their clients have registered them.
    static func of(_ app: API.AppName, at registry: RegistryConnection) throws(CommandFailure)
        -> [API.Instance]
    {
        if let response = try registry.askIfServed(.registered, app.fields) {
            return try response.data()
        }
        // A drain or a failure is no part of a registration. Before 1.3, no node tells the cause.
        return try registry.listing(app.fields).rows.map { instance, standing in
            instance.unmarked(
                status: standing.causes.map { $0.contains(Cause.client.name) ? 2 : 1 })
        }
    }
}

extension API.Instance {
    /// Without what a node adds to a listed instance. `status`: the client's own, if it is known.
    func unmarked(status own: Int?) -> API.Instance {
        var instance = self
        instance.status = own ?? (metadata[Health.markKey] == nil ? status : 1)
        instance.metadata.entries.removeAll { [Health.markKey, DrainMark.key].contains($0.name) }
        return instance
    }

    /// The instance's name in the lines of `diff` and `import`.
    var title: String { key.names.joined(separator: " ") }
}
