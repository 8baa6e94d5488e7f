import Glibc

/// Scenarios in which one request is sent over and over: renew, fetch, fetchs, polls with news.
extension Bench {
    private static let perApp = 20

    /// Renewals of all instances in scattered order, as the Go SDK sends them.
    func renew() throws -> [Row] {
        let fleet = Fleet(app: "renew", host: "host", perApp: Self.perApp)
        let node = try launcher.node()
        try fill(node, fleet, count: options.instances)
        let comparison = try compare(
            node, fleet.renew, Numbers(count: options.instances, stride: Numbers.scattered))
        let row = Row(
            what: "renew, 1 loop, \(options.connections) connections",
            reach: ">= 1.30 of the baseline's rate", measured: comparison.measured(),
            ratio: "\(comparison.ratioText); p99 \(spread(comparison.tailRatios))",
            latency: comparison.latency(), verdict: comparison.ratio >= 1.3 ? .reached : .missed)
        let other = try compareWithNginx(node, fleet)
        try node.stop()
        return [row, other]
    }

    private func compareWithNginx(_ node: Server, _ fleet: Fleet) throws -> Row {
        var row = Row(
            what: "renew, against nginx `return 200`", reach: ">= 0.85 of its rate",
            measured: "nginx is not installed", verdict: .notMeasured)
        let body = try Control(port: node.port).succeed(fleet.renew).body
        guard let nginx = try launcher.nginx(body: body) else { return row }
        let comparison = try compare(
            node, against: nginx, fleet.renew,
            Numbers(count: options.instances, stride: Numbers.scattered))
        try nginx.stop()
        row.measured = comparison.measured("node", "nginx")
        row.ratio = comparison.ratioText
        row.latency = comparison.latency("nginx")
        row.verdict = comparison.ratio >= 0.85 ? .reached : .missed
        return row
    }

    /// Reads of one app of 20 instances.
    func fetch() throws -> [Row] {
        let fleet = Fleet(app: "fetch", host: "host")
        let node = try launcher.node()
        try fill(node, fleet, count: Self.perApp)
        let requests = [
            ("fetch", fleet.fetch), ("fetchs", fleet.fetchs),
            ("polls with news", fleet.polls(since: 0)),
        ]
        let rows = try requests.map { name, request in
            let comparison = try compare(node, request, Numbers(count: 1)) {
                try keep(node, fleet, count: Self.perApp)
            }
            return Row(
                what: "\(name), \(Self.perApp) instances",
                reach: ">= 1.25 of the baseline's rate", measured: comparison.measured(),
                ratio: comparison.ratioText, latency: comparison.latency(),
                verdict: comparison.ratio >= 1.25 ? .reached : .missed)
        }
        try node.stop()
        return rows
    }

    /// This build against another one: what a change has cost or brought.
    func versus() throws -> [Row] {
        if options.other.isEmpty { throw BenchError("versus needs --other PATH") }
        var otherLauncher = launcher
        otherLauncher.options.server = options.other
        let (node, other) = (try launcher.node(), try otherLauncher.node())
        let fleet = Fleet(app: "versus", host: "host", perApp: Self.perApp)
        let numbers = Numbers(count: options.instances, stride: Numbers.scattered)
        let requests = [
            ("renew", fleet.renew), ("fetch", fleet.fetch),
            ("polls with news", fleet.polls(since: 0)),
        ]
        var comparisons = try requests.map { name, request in
            for server in [node, other] { try fill(server, fleet, count: options.instances) }
            return (name, try compare(node, against: other, request, numbers))
        }
        comparisons.append(("register", try registers(node, against: other)))
        try Server.stop([node, other])
        return comparisons.map { name, comparison in
            Row(
                what: "\(name), against the other build", reach: ">= 0.98 of its rate",
                measured: comparison.measured("node", "other"), ratio: comparison.ratioText,
                verdict: comparison.ratio >= 0.98 ? .reached : .missed)
        }
    }

    /// The node against a yardstick that answers the bytes the node just answered.
    func compare(
        _ node: Server, _ request: RequestTemplate, _ numbers: Numbers,
        refresh: () throws -> Void = {}
    ) throws -> Comparison {
        let body = try Control(port: node.port).succeed(request, numbers.first).body
        let baseline = try launcher.baseline(body: body)
        let comparison = try compare(
            node, against: baseline, request, numbers, refresh: refresh)
        try baseline.stop()
        return comparison
    }

    func compare(
        _ node: Server, against other: Server, _ request: RequestTemplate, _ numbers: Numbers,
        refresh: () throws -> Void = {}
    ) throws -> Comparison {
        let count = options.connections
        return try Comparison.run(
            options,
            node: try Generator(node, connections: count, numbers),
            baseline: try Generator(other, connections: count, numbers),
            request, refresh: refresh)
    }
}
