/// The share of a node's CPU time that is spent on the serial queue. All loops share that queue, so
/// the share bounds what more cores bring.
extension Bench {
    func queue() throws -> [Row] {
        let (node, fleet) = (try launcher.node(), Fleet(app: "queue", host: "host", perApp: 20))
        let admin = try node.admin
        try fill(node, fleet, count: options.instances)
        func share(of work: () throws -> Void) throws -> Double {
            let metric = "discovery_queue_busy_seconds_total"
            let (busy, cpu) = (try Gauge.value(of: metric, admin), node.cpuNanoseconds())
            try work()
            let used = Double(node.cpuNanoseconds() - cpu) / nanosecondsPerSecond
            return 100 * (try Gauge.value(of: metric, admin) - busy) / used
        }
        let generator = try Generator(
            node, connections: options.connections,
            Numbers(count: options.instances, stride: Numbers.scattered))
        let renewals = try (0..<options.rounds).map { _ in
            try share {
                _ = try generator.closedLoop(fleet.renew, until: .seconds(options.roundSeconds))
            }
        }
        let wakes = try (0..<min(5, options.rounds)).map { round in
            let since = try Self.timestamp(of: Control(port: node.port).succeed(fleet.fetch).body)
            try Waiters.wait("no pollers") { try Gauge.pollers(admin) == 0 }
            let poll = Fleet(app: fleet.app, host: fleet.host).polls(since: since)
            let polls = try Waiters(node, count: options.waiters, poll) { try Gauge.pollers(admin) }
            defer { polls.connections.reset() }
            return try share { _ = try polls.wake(fleet.register(version: "2.\(round)"), 0) }
        }
        try node.stop()
        return [("a renewal", renewals), ("a wake-up", wakes)].map { what, shares in
            Row(
                what: "share of \(what) on the serial queue", reach: "<= 10 %",
                measured: "\(Estimate(shares).text) %",
                verdict: Estimate(shares).verdict(atMost: 10))
        }
    }
}
