internal import DiscoveryCore
internal import DiscoveryWire

/// The instances that a node holds. A bilibili node has no unlisted instances.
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

    /// The instances of one app, as their clients have registered them. With a hostname or an
    /// ID, the node may leave the other instances out.
    static func of(_ app: API.AppName, named name: String = "", at registry: RegistryConnection)
        throws(CommandFailure) -> [API.Instance]
    {
        if let response = try registry.askIfServed(.registered, app.fields + [("hostname", name)]) {
            return try response.data()
        }
        // A bilibili node has only the listed form.
        return try registry.listing(app.fields).rows.map(\.instance.unmarked)
    }
}

extension API.Instance {
    /// Without what a node adds to a listed instance.
    var unmarked: API.Instance {
        var instance = self
        if metadata[Health.markKey] != nil { instance.status = 1 }
        instance.metadata.entries.removeAll { [Health.markKey, DrainMark.key].contains($0.name) }
        return instance
    }

    /// The instance's name in the lines of `diff` and `import`.
    var title: String { key.names.joined(separator: " ") }
}
