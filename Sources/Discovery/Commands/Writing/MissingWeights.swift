internal import DiscoveryWire

/// Spring takes 1 for a missing weight, and kratos 100. Their shares are wrong for an app in which
/// only some instances have a weight.
enum MissingWeights {
    /// Nil unless the app is such an app, and has consumers that may be Spring or kratos.
    static func warning(about app: String, env: String, at registry: RegistryConnection) -> String?
    {
        let fields = [("env", env), ("appid", app)]
        do throws(CommandFailure) {
            let consumers = try registry.get(since13: .consumers, fields, seconds: 10)["consumers"]
            let protocols = consumers.items.map { $0["protocol"].text }
            guard protocols.contains(where: ["consul", "eureka"].contains) else { return nil }
            let count = try registry.get(.fetch, fields + [("status", "1")]).data.instancesByZone
                .flatMap(\.value.items).count { $0["metadata"]["weight"] == .null }
            if count == 0 { return nil }
            return "warning: Spring takes 1 for a missing weight and kratos 100, not 10. Give a "
                + "weight to every instance of the app; it is missing in \(count) of them."
        } catch {
            // The update is made by now, and a node before 1.3 knows no consumers.
            return nil
        }
    }
}
