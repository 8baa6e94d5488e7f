internal import DiscoveryPlatform
internal import DiscoveryWire

/// The node behind the admin port that a backup is from. The other commands take their nodes from
/// `DISCOVERY_NODES`, so an operator may well believe that `backup` does too.
struct SavedNode {
    private let admin: ServerAddress
    /// Nil if the node does not tell its name.
    private var own: API.Member?

    init(admin: ServerAddress, _ caller: RegistryConnection) {
        self.admin = admin
        do {
            let page = try caller.page("/ui/status", at: admin)
            own = API.Status(try JSONTree.read(page.utf8.span, "the answer")["data"])?.nodes.first
        } catch {
            // The backup is good without the name.
        }
    }

    var title: String {
        own.map { "\($0.name ?? "") (\($0.address)) in zone \($0.zone)" } ?? "the node at \(admin)"
    }

    var tree: JSONTree {
        .record([
            "admin": .text("\(admin)"), "name": own?.name.tree ?? .null,
            "address": own?.address.tree ?? .null, "zone": own?.zone.tree ?? .null,
        ])
    }

    /// Nil without `DISCOVERY_NODES`, and for a node of their cluster.
    var warning: String? {
        guard let nodes = Environment["DISCOVERY_NODES"], !isAmong(nodes) else { return nil }
        // The node may be one of them, and a call for its name or for theirs may have failed.
        return "warning: cannot confirm that \(title) is one of DISCOVERY_NODES; --admin or "
            + "DISCOVERY_ADMIN chooses the node to save"
    }

    private func isAmong(_ text: String) -> Bool {
        do throws(CommandFailure) {
            let nodes = try NodeOptions.addresses(text, of: "")
            guard let own else { return nodes.contains { $0.host == admin.host } }
            if nodes.contains(where: { "\($0)" == own.address }) { return true }
            // The variable may have names, ports for TLS, or a load balancer.
            let all = try ClusterNode.all(at: try RegistryConnection(nodes), seconds: 3) ?? []
            return all.contains { $0.name == own.name && $0.zone == own.zone }
        } catch {
            return false
        }
    }
}
