import Glibc

/// What it costs to keep the registry on disk: a node with a store against one without.
extension Bench {
    private static let perApp = 20

    func store() throws -> [Row] {
        let folder = try TemporaryFolder()
        let settings = "[store]\nfolder = \"\(folder.path)\""
        let stored = try launcher.node(settings: settings)
        let plain = try launcher.node()
        let fleet = Fleet(app: "store", host: "host", perApp: Self.perApp)
        for node in [stored, plain] { try fill(node, fleet, count: options.instances) }
        try waitForStore(of: stored)
        let renewals = try compare(
            stored, against: plain, fleet.renew,
            Numbers(count: options.instances, stride: Numbers.scattered))
        let registers = try registers(stored, against: plain) { try waitForStore(of: stored) }
        try Server.stop([stored, plain])
        return [
            Row(
                what: "renew, with a store against without", reach: ">= 0.98 of the rate",
                measured: renewals.measured("stored", "in memory"), ratio: renewals.ratioText,
                latency: renewals.latency("in memory"),
                verdict: renewals.ratio >= 0.98 ? .reached : .missed),
            Row(
                what: "register, with a store against without", reach: ">= 0.90 of the rate",
                measured: registers.measured("stored", "in memory"), ratio: registers.ratioText,
                verdict: registers.ratio >= 0.9 ? .reached : .missed),
            try startFromStore(),
        ]
    }

    /// Registers the same new instances at both nodes, in turn. Calls `settle` after each round.
    func registers(
        _ special: Server, against plain: Server, token: String = "",
        settle: () throws -> Void = {}
    ) throws -> Comparison {
        var comparison = Comparison()
        for round in 0...options.rounds {
            let fleet = Fleet(
                app: "store", host: "round\(round)", perApp: Self.perApp, token: token)
            let numbers = Numbers(count: options.registers)
            let isFirst = round.isMultiple(of: 2)
            let first = try sendAll(fleet.register(), numbers, to: isFirst ? special : plain)
            let second = try sendAll(fleet.register(), numbers, to: isFirst ? plain : special)
            // Round 0 warms up.
            if round > 0 {
                try comparison.add(
                    node: isFirst ? first : second, baseline: isFirst ? second : first)
            }
            for node in [special, plain] { try sendAll(fleet.cancel, numbers, to: node) }
            try settle()
        }
        return comparison
    }

    /// Otherwise the rest of one measurement would be written during the next.
    private func waitForStore(of node: Server) throws {
        let admin = try node.admin
        try Waiters.wait("everything to be in the store") {
            try Gauge.sum(of: "discovery_store_unsaved", admin) == 0
        }
    }

    /// From the start of a process until it answers for the first and the last app of its store.
    private func startFromStore() throws -> Row {
        let folder = try TemporaryFolder()
        let settings = "[store]\nfolder = \"\(folder.path)\""
        let fleet = Fleet(app: "kept", host: "host", perApp: Self.perApp)
        let count = min(options.scale, 100_000)
        let before = try launcher.node(settings: settings)
        try fill(before, fleet, count: count)
        try before.stop()
        let start = now()
        let node = try launcher.node(settings: settings)
        for app in [0, count / Self.perApp - 1] {
            try verify(fleet, number: app, holds: Self.perApp, in: node)
        }
        let seconds = Double(now() - start) / nanosecondsPerSecond
        try node.stop()
        return Row(
            what: "start with \(count) instances in the store", reach: "serving within 1 s",
            measured: "\(decimal(seconds)) s", verdict: seconds <= 1 ? .reached : .missed)
    }
}
