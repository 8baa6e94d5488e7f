internal import DiscoveryClientRules
internal import DiscoveryJSONAndForms

/// Learns the nodes of the registry, and keeps the token and the writes from strangers.
extension RegistryClient {
    struct NotOurNode: Error, CustomStringConvertible {
        var description: String { "the address does not belong to the cluster any more" }
    }

    /// Learns the nodes that `node` has named, and which cluster they are. Returns false if `node`
    /// has to be asked again.
    func learnNodes(_ snapshot: Snapshot, from node: String) async -> Bool {
        let scheme = configuration.usesTLS ? "https" : "http"
        func addresses(_ isMeant: (Instance) -> Bool) -> [String] {
            snapshot.instances.filter(isMeant).flatMap { instance in
                instance.addresses.compactMap { Endpoint($0, of: instance) }
                    .filter { $0.scheme == scheme }
                    .map { String($0.url.dropFirst("\(scheme)://".count)) }
            }
        }
        let own = addresses { $0.zone == configuration.zone }
        let others = addresses { $0.zone != configuration.zone }
        if !(own + others).allSatisfy(nodes.given.contains) {
            let stated: ClusterIdentity?
            do { stated = try await api.cluster(at: node) } catch { return false }
            nodes.cluster = stated ?? nodes.cluster
        }
        nodes.learn(ownZone: own, otherZones: others)
        return true
    }

    /// Throws unless the node may have the token. A node that dies ends the client's poll, so its
    /// address is verified again before a stranger can answer there.
    func verify(_ node: String) async throws {
        if node == verifiedNode || nodes.given.contains(node) { return }
        let stated = try await api.cluster(at: node)
        guard nodes.admits(stated) else { throw NotOurNode() }
        verifiedNode = node
    }

    func moveOn(from node: String) {
        if node == verifiedNode { verifiedNode = nil }
        nodes.moveOn(from: node)
    }
}
