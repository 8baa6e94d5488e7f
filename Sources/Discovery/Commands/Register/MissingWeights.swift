internal import DiscoveryCore
internal import DiscoveryWire

/// Some clients take another number for a missing weight than the registry does. Their shares are
/// wrong for an app in which only some instances have a weight.
enum MissingWeights {
    /// Warns if the app is such an app, and has consumers that may be such clients.
    static func warn(about app: API.AppName, at registry: RegistryConnection) {
        let consumers = ConsumerAdvice(of: app, at: registry)?.consumers ?? []
        let clients = KnownClient.all.filter { client in
            client.missingWeight ?? Balancing.weightUsual != Balancing.weightUsual
                && consumers.contains(where: client.mayBe)
        }
        if clients.isEmpty { return }
        do throws(CommandFailure) {
            let count = try registry.listing(app.fields).rows.map(\.instance)
                .count { $0.isUp && $0.metadata["weight"] == nil }
            if count == 0 { return }
            let taken = Set(clients.map { "\($0.name) takes \($0.missingWeight ?? 0)" }).sorted()
            CommandOutput.note(
                "warning: for a missing weight, \(taken.joined(separator: ", ")), and the "
                    + "registry \(Balancing.weightUsual). Give a weight to every instance of the "
                    + "app; it is missing in \(count) of them.")
        } catch {
            // The update is made by now.
        }
    }
}
