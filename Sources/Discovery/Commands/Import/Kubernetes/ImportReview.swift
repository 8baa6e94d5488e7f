/// Finds the labels and flags that do not have the effect that they seem to have.
struct ImportReview {
    /// The namespaces of each app's Services.
    private var namespaces: [String: Set<String>] = [:]
    private var zones: Set<String> = []
    private var allNamespaces: Set<String> = []

    /// Returns a problem of the slice with those that came before. `env`: that of the importer.
    mutating func add(_ slice: EndpointSlice, _ naming: PodNaming, env: String) -> String? {
        zones.formUnion(slice.zones)
        allNamespaces.insert(slice.namespace)
        guard naming.env(for: slice.namespace) == env, !slice.members.isEmpty,
            namespaces[slice.app, default: []].insert(slice.namespace).inserted,
            let all = namespaces[slice.app], all.count > 1
        else { return nil }
        return "the namespaces \(all.sorted().prefix(8).joined(separator: ", ")) share the traffic "
            + "of the app \(slice.app) in env \(env); to keep them apart, give --env-map"
    }

    /// Called after a complete list.
    func unusedFlags(_ naming: PodNaming) -> [String] {
        if zones.isEmpty { return [] }
        return naming.zones.keys.filter { !zones.contains($0) }.sorted().map {
            "--zone-map names the zone \($0), in which Kubernetes has no imported pod"
        }
            + naming.envs.keys.filter { !allNamespaces.contains($0) }.sorted().map {
                "--env-map names the namespace \($0), which has no labelled Service"
            }
    }
}
