internal import DiscoveryClientRules
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// Reads the nodes of `infra.discovery` into the `NodeChoice` of a command.
struct LearntNodes: Sendable {
    /// A node shows this app in every env.
    static let target = Route.fetch.path + "?env=any&appid=infra.discovery&status=1"
    static let interval = 30 * TimeSpan.second

    var choice: NodeChoice<ServerAddress>
    /// Where the command itself listens.
    var own: ServerAddress?
    private var zone: String?

    /// `zone`: nil for that of the first node that responds.
    init(given: [ServerAddress], zone: String?) {
        (choice, self.zone) = (NodeChoice(given: given, favouring: .given), zone)
    }

    var given: [ServerAddress] { choice.given }

    /// `body`: the response to `target`. One without nodes changes nothing.
    mutating func learn(from body: [UInt8], _ statement: NodeStatement, at node: ServerAddress) {
        guard given.contains(node) || choice.admits(statement.cluster),
            let nodes = API.App(JSONOutline(body, depth: 0).tree["data"])?.instances, !nodes.isEmpty
        else { return }
        (choice.cluster, zone) = (statement.cluster, zone ?? statement.zone)
        func addresses(isOwnZone: Bool) -> [ServerAddress] {
            nodes.filter { ($0.key.zone == zone) == isOwnZone }.flatMap(\.addrs)
                .compactMap(ServerAddress.init(url:)).filter(mayCall)
        }
        choice.learn(ownZone: addresses(isOwnZone: true), otherZones: addresses(isOwnZone: false))
    }

    private func mayCall(_ node: ServerAddress) -> Bool {
        node.isSecure == given.contains(where: \.isSecure) && own.map(node.leads) != true
    }
}
