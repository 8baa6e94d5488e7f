internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// What Consul says of its agents. The nodes are its servers, and each is its own leader, because
/// each answers alone. The caller's machine is a further member.
struct ConsulCluster: ResponseEncoder {
    enum Part: String, CaseIterable {
        case leader = "status/leader"
        case peers = "status/peers"
        case datacenters = "catalog/datacenters"
        case agent = "agent/self"
        case members = "agent/members"
        case host = "agent/host"
    }

    /// The oldest release on which Nomad places services. Clients take it for the one whose status
    /// codes to expect.
    private static let version = "1.8.0"

    private let part: Part
    private let caller: ConsulNode
    private let nodeName: String
    /// The zone asked for; nil: the node's.
    private let zone: String?
    private let isWAN: Bool
    private let isReady: Bool

    static func decode(_ part: Part, _ caller: ConsulCaller) throws(Rejection) -> Decoded {
        let isWAN = caller.query.contains("wan")
        return .lookup(.node) { found, _ throws(Rejection) in
            // go-micro takes the first node that answers this.
            if part == .host { try found.checkComplete() }
            let cluster = ConsulCluster(
                part: part, caller: caller.node, nodeName: caller.context.node.hostname,
                zone: [.leader, .peers].contains(part) ? caller.query.text("dc") : nil,
                isWAN: isWAN && part == .members, isReady: found.isComplete)
            return .operation(.nodes(ofAllZones: true), AnyEncoder(cluster))
        }
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        guard case .nodes(let all) = outcome, let own = all.first else {
            return StatusEncoder().encode(outcome, into: &body)
        }
        let nodes = all.filter { isWAN || $0.zone == zone ?? own.zone }
        guard let leader = nodes.first else {
            body.bytes += ConsulList.unknownZone.utf8
            return ResponseHead(status: 500, contentType: ResponseHead.text)
        }
        let zones = [own.zone] + Set(all.map(\.zone)).subtracting([own.zone]).sorted()
        switch part {
        // Start scripts wait for a leader before they read.
        case .leader: body.append(.text(isReady ? leader.address : ""))
        case .peers: body.append(.texts(nodes.map(\.address)))
        case .datacenters: body.append(.texts(zones))
        case .agent: body.append(agent(own, zoneCount: zones.count))
        case .host: body.append(host)
        case .members:
            let servers = nodes.map { member($0, isOwn: $0 == own) }
            body.append(.list(servers + (isOnNode || isWAN ? [] : [client(of: own)])))
        }
        return ResponseHead(status: 200, contentType: ConsulList.contentType)
    }

    private var isOnNode: Bool { caller.name == nodeName }

    private func agent(_ own: NodeEntry, zoneCount: Int) -> ConsulValue {
        let stats = [
            "leader": "\(isReady)", "leader_addr": isReady ? own.address : "",
            "server": "\(isOnNode)", "known_datacenters": "\(zoneCount)",
        ]
        return .record([
            "Config": .record([
                "Datacenter": .text(own.zone), "PrimaryDatacenter": .text(own.zone),
                "NodeName": .text(caller.name), "NodeID": .text(caller.uuid(in: own.zone)),
                "Revision": .text(""), "Server": .boolean(isOnNode), "Version": .text(Self.version),
            ]),
            "DebugConfig": .record([
                "ConnectEnabled": .boolean(false), "GRPCPort": .integer(-1),
                "DNSPort": .integer(-1), "DNSAddrs": .list([]),
            ]),
            "Coord": .null, "Meta": .texts(caller.meta ?? [:]),
            "Stats": .record(["consul": .texts(stats)]),
            "Member": isOnNode ? member(own, isOwn: true) : client(of: own),
        ])
    }

    /// Only the name: the rest is for operators, and this route is open to all.
    private var host: ConsulValue {
        .record([
            "Host": .record(["hostname": .text(nodeName)]), "Memory": .record([:]),
            "Disk": .record([:]), "CPU": .list([]), "CollectionTime": .integer(0), "Errors": .null,
        ])
    }

    private func member(_ node: NodeEntry, isOwn: Bool) -> ConsulValue {
        let endpoint = ServerAddress(node.address) ?? ServerAddress(host: node.address, port: 0)
        let name = (isOwn ? nodeName : node.address) + (isWAN ? ".\(node.zone)" : "")
        return member(name, at: endpoint, in: node.zone, role: "consul", isAlive: node.status == 0)
    }

    private func client(of own: NodeEntry) -> ConsulValue {
        member(
            caller.name, at: ServerAddress(host: caller.address, port: 0), in: own.zone,
            role: "node",
            isAlive: true)
    }

    /// Status and versions are those of Serf.
    private func member(
        _ name: String, at endpoint: ServerAddress, in zone: String, role: String, isAlive: Bool
    ) -> ConsulValue {
        let tags = [
            "build": "\(Self.version):", "dc": zone, "role": role, "segment": "", "vsn": "2",
        ]
        return .record([
            "Name": .text(name), "Addr": .text(endpoint.host),
            "Port": .integer(Int64(endpoint.port)),
            "Tags": .texts(tags), "Status": .integer(isAlive ? 1 : 4), "ProtocolMin": .integer(1),
            "ProtocolMax": .integer(5), "ProtocolCur": .integer(2), "DelegateMin": .integer(2),
            "DelegateMax": .integer(5), "DelegateCur": .integer(4),
        ])
    }
}
