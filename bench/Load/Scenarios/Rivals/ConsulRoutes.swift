/// Every read route of Consul's API, at a node and at Consul. A test of the server's routes fails
/// if one is missing here.
extension Bench {
    /// Each route with a selector for its filter, if it takes a filter. `kv` has no key to read.
    private static let consulReads: [(path: String, selector: String?)] = [
        ("health/service/large", "Node.Node"), ("health/checks/large", "Node"),
        ("catalog/service/large", "Node"), ("health/connect/large", "Node.Node"),
        ("catalog/connect/large", "Node"), ("health/state/any", "Node"),
        ("health/state/critical", "Node"), ("catalog/services", "Node"), ("catalog/nodes", "Node"),
        ("health/node/m0000000", "ServiceID"), ("catalog/node/m0000000", "ID"),
        ("catalog/node-services/m0000000", "ID"), ("agent/services", "ID"),
        ("agent/checks", "ServiceID"), ("agent/service/own", nil),
        ("agent/health/service/id/own", nil), ("agent/health/service/name/own", nil),
        ("status/leader", nil), ("status/peers", nil), ("catalog/datacenters", nil),
        ("agent/self", nil), ("agent/members", nil), ("agent/host", nil),
    ]

    private enum Occasion: String, CaseIterable {
        case unchanged
        case afterChange = "after a change"
        case newFilter = "new filter"
    }

    func consulRoutes() throws -> [Row] {
        try [options.catalog / 10, options.catalog].flatMap { count in
            let node = try launcher.node(settings: "[consul]\nenabled = true")
            let consul = try Rival.consul(launcher)
            let servers = [node] + (consul.map { [$0.server] } ?? [])
            for server in servers { try fill(catalogOf: server, count) }
            let rows = try Self.consulReads.flatMap { read in
                try Occasion.allCases.filter { $0 != .newFilter || read.selector != nil }.flatMap {
                    occasion in
                    try selected("\(read.path), \(occasion.rawValue), \(count) instances") {
                        row($0, try costs(of: read, occasion, at: servers), beside: consul)
                    }
                }
            }
            consul?.server.crash()
            try node.stop()
            return rows
        }
    }

    private func row(_ what: String, _ costs: [Double], beside consul: Rival?) -> Row {
        var row = Row(
            what: what, reach: "<= 0.5", measured: duration(costs[0]), verdict: .notMeasured)
        guard let consul else { return row }
        row.measured += ", \(consul.title) \(duration(costs[1]))"
        row.ratio = decimal(costs[0] / costs[1])
        row.verdict = costs[0] <= costs[1] / 2 ? .reached : .missed
        return row
    }

    /// The median CPU time of one read at each server. The servers take turns, and the first round
    /// is left out.
    private func costs(
        of read: (path: String, selector: String?), _ occasion: Occasion, at servers: [Server]
    ) throws -> [Double] {
        let filter = "?filter=\(read.selector ?? "")%3D%3Dm{N}"
        let request = Rival.request(
            "GET", "/v1/\(read.path)\(occasion == .newFilter ? filter : "")")
        let generators = try servers.map {
            try generator(for: $0, Numbers(count: 1_000), connections: 8)
        }
        var costs = servers.map { _ in [Double]() }
        for round in 0...options.rounds {
            for (index, generator) in generators.enumerated() {
                if occasion == .afterChange {
                    let change = Self.registration(of: "large", version: "\(now())")
                    _ = try generator.closedLoop(change, until: .requests(1))
                }
                let limit: Limit =
                    occasion == .unchanged ? .seconds(options.roundSeconds / 25) : .requests(1)
                var count = 0
                let spent = try servers[index].spending {
                    count = try generator.closedLoop(request, from: round, until: limit).answers
                }
                if round > 0 { costs[index].append(spent / Double(count)) }
            }
        }
        return costs.map(median)
    }

    /// Ten instances on each machine. A tenth are in one service, the others in services of 20.
    private func fill(catalogOf server: Server, _ count: Int) throws {
        try Rival.waitForLeader(at: server)
        let large = count / 10
        for (service, numbers) in [
            ("large", Numbers(count: large)),
            ("small-{N/20}", Numbers(first: large, count: count - large)),
        ] {
            _ = try generator(for: server, numbers, connections: 16)
                .closedLoop(Self.registration(of: service), until: .requests(numbers.count))
        }
        let own = #"{"Name":"own","Port":80,"Check":{"TTL":"1h","Status":"passing"}}"#
        _ = try generator(for: server, Numbers(count: 1)).closedLoop(
            Rival.request("PUT", "/v1/agent/service/register", own), until: .requests(1))
    }

    private func generator(for server: Server, _ numbers: Numbers, connections: Int = 1) throws
        -> Generator
    {
        var generator = try Generator(server, connections: connections, numbers)
        generator.expectedCode = nil
        return generator
    }

    private static func registration(of service: String, version: String = "1") -> RequestTemplate {
        Rival.request(
            "PUT", "/v1/catalog/register",
            """
            {"Node":"m{N/10}","Address":"m{N/10}.invalid",\
            "Service":{"ID":"i{N}","Service":"\(service)","Port":8000,"Tags":["blue","prod"],\
            "Meta":{"team":"shop","version":"\(version)"}},\
            "Check":{"CheckID":"c{N}","Name":"alive","ServiceID":"i{N}","Status":"passing"}}
            """)
    }
}
