/// What it costs to keep the registry on disk: a node with a store against one without.
extension Bench {
    private static let perApp = 20

    func store() throws -> [Row] {
        func cost(of request: String, goal: Double, _ load: (Server) throws -> Side) throws -> [Row]
        {
            try selected("\(request), with a store against without") {
                try compare {
                    try (load(filled(launcher.node())), load(filled(launcher.node(store: .absent))))
                }.row($0, ("stored", "in memory"), atLeast: goal)
            }
        }
        let renewals = try cost(of: "renew", goal: 0.98) { try side($0, Self.usual.renew) }
        let registers = try cost(of: "register", goal: 0.8) {
            try registering(at: $0, Self.usual, holds: Self.usual.perApp)
        }
        return try renewals + registers + filling("app by app", stride: 1)
            + filling("in random order", stride: Numbers.scattered)
            + selected("register permanent instances, 64 clients against one", sharedSyncs)
            + selected("start with \(keptCount) instances in the store", startFromStore)
    }

    private var keptCount: Int { min(options.scale, 100_000) }

    /// Whole runs, because the median of slices hides the rare, large writes of a store.
    private func filling(_ order: String, stride: Int) throws -> [Row] {
        let what = "register \(keptCount) instances \(order)"
        guard isSelected(what) else { return [] }
        let fleet = Fleet(app: "kept", host: "host", perApp: Self.perApp)
        func rate(of node: Server) throws -> Double {
            let start = now()
            try sendAll(fleet.register(), Numbers(count: keptCount, stride: stride), to: node)
            try node.waitUntilStored()
            let seconds = Double(now() - start) / nanosecondsPerSecond
            try verify(fleet, holds: Self.perApp, in: node)
            return Double(keptCount) / seconds
        }
        var (stored, plain, written): ([Double], [Double], [Double]) = ([], [], [])
        for _ in 0..<options.starts {
            plain.append(try rate(of: launcher.node(store: .absent)))
            let node = try launcher.node()
            stored.append(try rate(of: node))
            written.append(Double(try node.stopCountingWrittenBytes()) / Double(keptCount))
        }
        let (ratio, bytes) = (Estimate(zip(stored, plain).map(/)), median(written))
        return [
            Row(
                what: "\(what), with a store against without", reach: ">= 0.80",
                measured: "stored \(Int(median(stored)))/s, in memory \(Int(median(plain)))/s",
                ratio: ratio.text, verdict: ratio.verdict(atLeast: 0.8)),
            // A file system in memory counts no writes.
            Row(
                what: "\(what), written to the disk", reach: "<= 4,000 bytes each",
                measured: "\(Int(bytes)) bytes each",
                verdict: bytes == 0 ? .notMeasured : bytes <= 4_000 ? .reached : .missed),
        ]
    }

    /// A write without a lease waits for its sync, so a single client has one sync for each write.
    private func sharedSyncs(_ what: String) throws -> Row {
        let node = try launcher.node()
        func rate(clients: Int, round: Int) throws -> Double {
            let fleet = Fleet(app: "kept", host: "host\(clients)-\(round)", perApp: Self.perApp)
            let numbers = Numbers(count: 1_000_000, stride: Numbers.scattered)
            let generator = try Generator(node, connections: clients, numbers)
            let start = now()
            let outcome = try generator.closedLoop(
                fleet.register(isPermanent: true), until: .seconds(options.roundSeconds))
            try node.waitUntilStored()
            return Double(outcome.answers) * nanosecondsPerSecond / Double(now() - start)
        }
        let rates = try (0..<options.rounds).map {
            (many: try rate(clients: 64, round: $0), one: try rate(clients: 1, round: $0))
        }
        try node.stop()
        let ratio = Estimate(rates.map { $0.many / $0.one })
        return Row(
            what: what, reach: ">= 20",
            measured: "64 clients \(Int(median(rates.map(\.many))))/s,"
                + " one \(Int(median(rates.map(\.one))))/s",
            ratio: ratio.text, verdict: ratio.verdict(atLeast: 20))
    }

    /// From the start of a process until it answers for the first and the last app of its store.
    private func startFromStore(_ what: String) throws -> Row {
        let store = Launcher.Store.kept(try TemporaryFolder())
        let fleet = Fleet(app: "kept", host: "host", perApp: Self.perApp)
        let count = keptCount
        let before = try launcher.node(store: store)
        try fill(before, fleet, count: count)
        try before.stop()
        let start = now()
        let node = try launcher.node(store: store)
        for app in [0, count / Self.perApp - 1] {
            try verify(fleet, number: app, holds: Self.perApp, in: node)
        }
        let seconds = Double(now() - start) / nanosecondsPerSecond
        try node.stop()
        return Row(
            what: what, reach: "serving within 1 s",
            measured: "\(decimal(seconds)) s", verdict: seconds <= 1 ? .reached : .missed)
    }
}
