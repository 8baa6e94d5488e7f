internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// The nodes of `infra.discovery` that `forward`, `watch` and `run` try after all given addresses
/// have failed. So a cluster can replace its nodes without a restart of its clients.
struct LearntNodes: Sendable {
    /// A node shows this app in every env.
    static let target = Route.fetch.path + "?env=any&appid=infra.discovery&status=1"
    static let interval = 30 * TimeSpan.second
    /// Each one that hangs delays a request.
    private static let countMax = 3

    let given: [ServerAddress]
    /// Where the command itself listens.
    var own: ServerAddress?
    private(set) var addresses: [ServerAddress] = []
    /// That of the given address which has responded last.
    var cluster: ClusterIdentity?
    private var zone: String?

    /// `zone`: nil for that of the first node that responds.
    init(given: [ServerAddress], zone: String?) { (self.given, self.zone) = (given, zone) }

    /// Whether a response from a learnt address comes from the cluster.
    func admits(_ statement: NodeStatement) -> Bool { cluster?.admits(statement.cluster) == true }

    /// `body`: the response to `target`. One without nodes changes nothing.
    mutating func learn(from body: [UInt8], _ statement: NodeStatement, at node: ServerAddress) {
        guard given.contains(node) || admits(statement) else { return }
        let nodes: [API.Instance]
        do throws(Rejection) {
            nodes = try API.App(json: try JSONTree.read(body.span, "the nodes")["data"]).instances
        } catch {
            return
        }
        if nodes.isEmpty { return }
        (cluster, zone) = (statement.cluster, zone ?? statement.zone)
        // Hashes differ between processes, so the machines of a zone spread over its nodes.
        func rank(_ node: API.Instance) -> (Int, Int) {
            (node.key.zone == zone ? 0 : 1, node.addrs.hashValue)
        }
        let all = nodes.sorted { rank($0) < rank($1) }.flatMap(\.addrs)
        addresses = Array(
            all.compactMap(ServerAddress.init(url:)).filter(mayCall).prefix(Self.countMax))
    }

    private func mayCall(_ node: ServerAddress) -> Bool {
        node.isSecure == given.contains(where: \.isSecure) && !given.contains(node)
            && own.map(node.leads) != true
    }
}
