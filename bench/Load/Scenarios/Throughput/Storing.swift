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
            try Waiters.wait("everything to be in the store", until: isSaved)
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
        return try renewals + registers
            + selected("start with \(keptCount) instances in the store", startFromStore)
    }

    private var keptCount: Int { min(options.scale, 100_000) }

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
