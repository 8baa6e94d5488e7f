internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// Clients look for the nodes in `infra.discovery`, and would go to them directly, without TLS and
/// without the token. So every node there gets the address at which the client has reached this
/// program.
enum NodeAddresses {
    static let app = "infra.discovery"
    /// Older than any timestamp of a node, but not the 0 that makes the Go SDK wait.
    static let madeUpVersion: Int64 = 1
    private static let madeUpZone = "unknown"

    /// The Go SDK starts only with this list, also on a machine that has never reached a node.
    static func madeUpApp(for request: AgentRequest) -> SharedBody {
        let zone = request.query["zone"] ?? madeUpZone
        let node = JSONTree.record([
            "zone": .text(zone), "env": .text(request.query["env"] ?? ""), "appid": .text(app),
            "hostname": .text("forward"), "addrs": .texts(["http://\(request.host)"]),
            "metadata": .object([]), "status": .integer(1),
            "latest_timestamp": .integer(madeUpVersion),
        ])
        let list = JSONTree.record([
            "instances": .record([zone: .list([node])]),
            "latest_timestamp": .integer(madeUpVersion),
        ])
        return SharedBody(list.json)
    }

    /// Nil for another route, and for `discovery run`, which would register in the made-up zone.
    static func madeUpNodes(for request: AgentRequest) -> AgentResponse? {
        guard request.route == .nodes, request.headers["User-Agent"] != CommandAgent.name else {
            return nil
        }
        let node = JSONTree.record([
            "addr": .text(request.host), "status": .integer(0), "zone": .text(madeUpZone),
        ])
        var response = AgentResponse.native(
            .success, data: [SharedBody(JSONTree.list([node]).json)])
        response.show(age: .zero)
        return response
    }

    /// Only the bytes about the nodes are parsed, because other apps can be large.
    static func replace(in response: inout AgentResponse, for request: AgentRequest) {
        guard response.code == .success, let route = request.route, hasNodes(response, to: request)
        else {
            return
        }
        var bytes = response.plainBytes
        guard let (range, tree) = part(aboutNodesIn: bytes, of: route) else { return }
        let nodes = replace(in: tree, by: request.host, isList: route == .nodes)
        bytes.replaceSubrange(range, with: nodes.json.utf8)
        response.replaceBody(by: bytes)
    }

    /// The result shares no bytes with the body, which can then be changed without a copy.
    private static func part(aboutNodesIn body: [UInt8], of route: Route) -> (Range<Int>, JSONTree)?
    {
        let isMap = route == .polls || route == .fetchs
        let data = JSONOutline(body, depth: isMap ? 2 : 1)["data"]
        return (isMap ? data?[app] : data).map { ($0.bytes.indices, $0.tree) }
    }

    /// No client looks for nodes in `fetch/all`.
    private static func hasNodes(_ response: AgentResponse, to request: AgentRequest) -> Bool {
        if request.route == .nodes { return true }
        if let statement = response.statement, !statement.hasMoreLists {
            return statement.lists.contains { $0.app.elementsEqual(app.utf8) }
        }
        return request.query.contains { $0.name == "appid" && $0.value.contains(app) }
    }

    /// `isList`: the tree is the response to `/discovery/nodes`.
    private static func replace(in tree: JSONTree, by host: String, isList: Bool) -> JSONTree {
        switch tree {
        case .list(let items):
            return .list(items.map { replace(in: $0, by: host, isList: isList) })
        case .object(let members):
            let isNode = tree["appid"].text == app
            return .object(
                members.map { member in
                    let value: JSONTree =
                        switch member.name {
                        case "addr" where isList: .text(host)
                        // A node gives no addresses to Go clients that have a token. So they keep
                        // the address that they have, with the token in it.
                        case "addrs" where isNode && !member.value.items.isEmpty:
                            .list([.text("http://\(host)")])
                        default: replace(in: member.value, by: host, isList: isList)
                        }
                    return JSONTree.Member(name: member.name, value: value)
                })
        default: return tree
        }
    }
}
