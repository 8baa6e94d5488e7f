/// What it costs to keep the registry on disk: a node with a store against one without.
extension Bench {
    private static let perApp = 20

    func store() throws -> [Row] {
        let (folder, names) = (try TemporaryFolder(), ("stored", "in memory"))
        var starts = 0
        func nodes() throws -> (stored: Server, plain: Server, isSaved: () throws -> Bool) {
            starts += 1
            let settings = "[store]\nfolder = \"\(folder.path)/\(starts)\""
            let stored = try filled(launcher.node(settings: settings))
            let admin = try stored.admin
            let isSaved = { try Gauge.sum(of: "discovery_store_unsaved", admin) == 0 }
            try stored.waitUntilStored()
            return (stored, try filled(launcher.node()), isSaved)
        }
        let renewals = try selected("renew, with a store against without") {
            try compare {
                let (stored, plain, _) = try nodes()
                return try (side(stored, Self.usual.renew), side(plain, Self.usual.renew))
            }.row($0, names, atLeast: 0.98)
        }
        let registers = try selected("register, with a store against without") {
            try compare {
                let (stored, plain, isSaved) = try nodes()
                var first = try registering(at: stored, Self.usual, holds: Self.usual.perApp)
                var second = try registering(at: plain, Self.usual, holds: Self.usual.perApp)
                // Otherwise the last registers would be written during the untimed cancels. The
                // plain node gets the same pauses.
                (first.isSettled, second.isSettled) = (isSaved, { true })
                return (first, second)
            }.row($0, names, atLeast: 0.8)
        }
        return try renewals + registers + filling("app by app", stride: 1)
            + filling("in random order", stride: Numbers.scattered)
            + selected("register permanent instances, 64 clients against one", sharedSyncs)
            + selected("start with \(keptCount) instances in the store", startFromStore)
    }

    private var keptCount: Int { min(options.scale, 100_000) }

    private func storingNode() throws -> Server {
        let folder = try TemporaryFolder()
        let node = try launcher.node(settings: "[store]\nfolder = \"\(folder.path)\"")
        node.store = folder
        return node
    }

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
            plain.append(try rate(of: launcher.node()))
            let node = try storingNode()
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
        let node = try storingNode()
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
        let folder = try TemporaryFolder()
        let settings = "[store]\nfolder = \"\(folder.path)\""
        let fleet = Fleet(app: "kept", host: "host", perApp: Self.perApp)
        let count = keptCount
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
            what: what, reach: "serving within 1 s",
            measured: "\(decimal(seconds)) s", verdict: seconds <= 1 ? .reached : .missed)
    }
}
