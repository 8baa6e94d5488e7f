import BenchLatencies

/// New instances in small apps and in a large one; and very many of them.
extension Bench {
    private static let smallApps = Fleet(app: "small", host: "first", perApp: 10)
    private static let largeApp = Fleet(app: "large", host: "first")

    /// Registers of hostnames never seen before, in apps that hold 10 and in one that holds 10,000.
    func register() throws -> [Row] {
        func registers(_ fleet: Fleet, count: Int) throws -> Side {
            let node = try launcher.node()
            try fill(node, fleet, count: count)
            return try registering(at: node, fleet, holds: min(count, fleet.perApp))
        }
        let kinds = [
            ("apps of \(Self.smallApps.perApp)", Self.smallApps, options.registers),
            ("an app of \(options.largeApp)", Self.largeApp, options.largeApp),
        ]
        let rows = try kinds.flatMap { name, fleet, count in
            try selected("register, in \(name), against the baseline") {
                let comparison = try compare {
                    let node = try registers(fleet, count: count)
                    let body = try Control(port: node.server.port).succeed(fleet.register()).body
                    let baseline = try launcher.baseline(body: body)
                    return (node, try registering(at: baseline, fleet, holds: nil))
                }
                var row = comparison.row($0, ("node", "baseline"), atLeast: 0.6)
                row.latency = percentiles(comparison.first.closedLatency) + " closed loop"
                return row
            }
        }
        return try rows
            + selected("register, in the large app against small ones") {
                let comparison = try compare {
                    try (
                        registers(Self.largeApp, count: options.largeApp),
                        registers(Self.smallApps, count: options.largeApp)
                    )
                }
                var row = comparison.row($0, ("large", "small"), reach: "CPU <= 1.15")
                row.verdict = comparison.costRatio <= 1.15 ? .reached : .missed
                return row
            }
    }

    /// Memory per instance, and whether a node with many renews as fast as one with few.
    func scale() throws -> [Row] {
        let few = min(1_000, options.scale / 2)
        let fleet = Fleet(app: "scale", host: "host", perApp: 20)
        let empty = try launcher.node()
        try fill(empty, fleet, count: few)
        let node = try launcher.node()
        // What the process itself needs is not charged to the instances.
        _ = try Control(port: node.port).exchange(fleet.fetch)
        let before = try node.residentBytes()
        let start = now()
        try fill(node, fleet, count: options.scale)
        let filledIn = Double(now() - start) / nanosecondsPerSecond
        let resident = try node.residentBytes()

        var comparison = Comparison()
        try comparison.alternate(
            side(node, fleet.renew, Numbers(count: options.scale, stride: Numbers.scattered)),
            side(empty, fleet.renew, Numbers(count: few, stride: Numbers.scattered)),
            seconds: options.seconds, connections: options.connections)
        try comparison.checkSameBytes()
        try Server.stop([node, empty])
        let each = Double(resident - before) / Double(options.scale)
        return [
            Row(
                what: "memory, \(options.scale) instances",
                reach: "<= 1.2 GB of RSS for a million (1,200 bytes each)",
                measured: "\(decimal(Double(resident) / 1e6, places: 0)) MB,"
                    + " \(decimal(each, places: 0)) bytes each, registered in"
                    + " \(decimal(filledIn, places: 1)) s",
                ratio: decimal(each / 1_200), verdict: each <= 1_200 ? .reached : .missed),
            comparison.row(
                "renew, \(options.scale) instances against \(few)", ("many", "few"), atLeast: 0.9),
        ]
    }
}
