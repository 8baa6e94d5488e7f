internal import DiscoveryCore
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
    static func madeUpApp(for request: AgentRequest) -> [UInt8] {
        let zone = request.parameter("zone") ?? madeUpZone
        let node = JSONTree.record([
            "zone": .text(zone), "env": .text(request.parameter("env") ?? ""), "appid": .text(app),
            "hostname": .text("forward"), "addrs": .texts(["http://\(request.host)"]),
            "metadata": .object([]), "status": .integer(1),
            "latest_timestamp": .integer(madeUpVersion),
        ])
        let list = JSONTree.record([
            "instances": .record([zone: .list([node])]),
            "latest_timestamp": .integer(madeUpVersion),
        ])
        return Array(list.json.utf8)
    }

    /// Nil for another route, and for `discovery run`, which would register in the made-up zone.
    static func madeUpNodes(for request: AgentRequest) -> AgentResponse? {
        guard request.route == .nodes, request.header("user-agent") != CommandAgent.name else {
            return nil
        }
        let node = JSONTree.record([
            "addr": .text(request.host), "status": .integer(0), "zone": .text(madeUpZone),
        ])
        return AgentResponse.native(0, data: Array(JSONTree.list([node]).json.utf8)).aged(.zero)
    }

    static func replaced(in body: [UInt8], for request: AgentRequest) -> [UInt8] {
        let route = request.route
        // No client looks for nodes in `fetch/all`, and parsing it would keep all others waiting.
        guard route == .nodes || request.isNative && route != .fetchAll && namesApp(body.span)
        else { return body }
        do throws(Rejection) {
            let tree = try JSONTree.read(body.span, "the response")
            return Array(replace(in: tree, by: request.host, isList: route == .nodes).json.utf8)
        } catch {
            return body
        }
    }

    private static let appBytes = Array(app.utf8)
    /// By the byte under the name's end: how far the name can move on (Horspool's search).
    private static let shifts = (0...UInt8.max).map { byte in
        appBytes.count - 1 - (appBytes.dropLast().lastIndex(of: byte) ?? -1)
    }

    private static func namesApp(_ text: Span<UInt8>) -> Bool {
        let (name, shifts) = (appBytes, shifts)
        var end = name.count
        while end <= text.count {
            let last = text[end - 1]
            if last == name[name.count - 1],
                text.extracting(end - name.count..<end).holdsSame(as: name.span)
            {
                return true
            }
            end += shifts[Int(last)]
        }
        return false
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
