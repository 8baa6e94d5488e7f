import Glibc

/// Catalogs that 50 clients read once a second each, while ten instances change in a second.
extension Bench {
    private static let fleet = Fleet(app: "catalog", host: "host", perApp: 20)
    /// The default on a machine of 4 GB. A fixed budget means the same on every machine.
    private static let budgetMegabytes = 2_048
    private static let renewalNanosecondsMax = 100e6

    /// A number of instances, and its goals.
    private struct Size {
        let count: Int
        let readNanosecondsMax: Double
        let coreShareMax: Double
    }

    /// What the readers of one catalog have seen.
    private struct Reading {
        /// One read before all others, which finds nothing prepared.
        let first: Readers
        /// Nil if the first read has failed.
        let all: Readers?
    }

    private var sizes: [Size] {
        let factors = options.smoke ? [1] : [1, 10]
        return factors.map {
            Size(
                count: options.catalog * $0, readNanosecondsMax: 250e6 * Double($0),
                coreShareMax: 0.3 * Double($0))
        }
    }

    func catalogs() throws -> [Row] {
        func name(_ catalog: Catalog, _ size: Size) -> String {
            "\(catalog.name), \(size.count) instances"
        }
        // These nodes stand still until their registers have left the delta.
        let aging = try sizes.filter { isSelected(name(.eurekaDelta, $0)) }.map { size in
            let node = try catalogNode(size)
            kill(node.process, SIGSTOP)
            return (size, node)
        }
        let aged = now() + Int64((Catalog.deltaSeconds + 1) * nanosecondsPerSecond)
        var rows: [Row] = []
        for size in sizes {
            for catalog in Catalog.allCases where catalog != .eurekaDelta {
                rows += try selected(name(catalog, size)) {
                    try row($0, catalog, size, at: catalogNode(size))
                }
            }
        }
        let rivals = try catalogsOfConsul()
        for (size, node) in aging {
            while !options.smoke, now() < aged { usleep(100_000) }
            kill(node.process, SIGCONT)
            let changed = min(size.count, Catalog.deltaChanges)
            try sendAll(Self.fleet.register(version: "1.0.1"), Numbers(count: changed), to: node)
            rows.append(try row(name(.eurekaDelta, size), .eurekaDelta, size, at: node))
        }
        return rows + rivals
    }

    private func catalogNode(_ size: Size) throws -> Server {
        let node = try launcher.node(
            settings: """
                [consul]
                enabled = true
                [eureka]
                enabled = true
                [registry]
                lease_seconds = 3600
                [limits]
                memory_megabytes = \(Self.budgetMegabytes)
                """)
        try fill(node, Self.fleet, count: size.count)
        return node
    }

    /// Measures the node, and ends it without waiting for what it has queued.
    private func row(
        _ what: String, _ catalog: Catalog, _ size: Size, at node: Server
    ) throws -> Row {
        defer { node.crash() }
        // A node that is asked for a delta before any list takes itself for restarted, and refuses.
        if catalog.isDelta { _ = try readOnce(.eurekaApps, at: node) }
        let reading = try read(
            catalog, count: size.count, at: node, change: Self.fleet.register(version: "2.0.0"),
            renewal: Self.fleet.renew)
        let megabytes = try node.peakResidentBytes() >> 20
        var row = row(what, reading)
        row.reach =
            "worst read <= \(duration(size.readNanosecondsMax)),"
            + " \(decimal(size.coreShareMax, places: 1)) of a core;"
            + " renewals <= 100 ms; inside the budget"
        row.verdict = .missed
        guard let all = reading.all else { return row }
        row.measured +=
            "; worst renewal \(duration(all.worstRenewal));"
            + " at most \(megabytes) of \(Self.budgetMegabytes) MB"
        if all.failures == 0, all.reads.allSatisfy({ $0 <= size.readNanosecondsMax }),
            all.coreShare <= size.coreShareMax, all.worstRenewal <= Self.renewalNanosecondsMax,
            megabytes <= Self.budgetMegabytes
        {
            row.verdict = .reached
        }
        return row
    }

    private func row(_ what: String, _ reading: Reading) -> Row {
        let first = duration(reading.first.reads.first ?? 0)
        var row = Row(
            what: what, reach: "-", measured: "a lone reader was refused, or given up after 20 s",
            verdict: .shown)
        guard let all = reading.all, let list = reading.first.responses.first else { return row }
        let failures = all.failures > 0 ? ", \(all.failures) refused or given up" : ""
        row.measured =
            "worst read \(duration(all.reads.max() ?? 0)), median \(duration(median(all.reads)))"
            + " (\(all.responses.count) read\(failures), \(all.changes) changes), first \(first);"
            + " \(decimal(all.coreShare)) of a core;"
            + " \(list.byteCount / 1_024) KB each, \(list.plainByteCount / 1_024) KB unpacked"
        return row
    }

    private func readOnce(_ catalog: Catalog, at server: Server) throws -> Readers {
        try Readers(
            Readers.Plan(read: catalog.request, readers: 1, seconds: 0.001, patience: 20),
            at: server)
    }

    private func read(
        _ catalog: Catalog, count: Int, at server: Server, change: RequestTemplate,
        renewal: RequestTemplate? = nil
    ) throws -> Reading {
        let numbers = Numbers(count: count, stride: Numbers.scattered)
        let plan = Readers.Plan(
            read: catalog.request, readers: options.smoke ? 5 : 50,
            seconds: options.smoke ? 0.15 : 5, patience: options.smoke ? 20 : 3,
            change: (change, numbers), renewal: renewal.map { ($0, numbers) })
        let first = try readOnce(catalog, at: server)
        let all = first.failures == 0 ? try Readers(plan, at: server) : nil
        if options.smoke, all?.failures != 0 { throw BenchError("no answer for \(catalog.name)") }
        try catalog.check(
            first.responses + (all?.responses ?? []), count: count, perApp: Self.fleet.perApp,
            changes: (all?.changes ?? 0) + 1)
        return Reading(first: first, all: all)
    }

    /// The same instances at real Consul, each on a machine of its own and with one check.
    private func catalogsOfConsul() throws -> [Row] {
        let count = options.catalog
        // The costly one comes last, because Consul works on reads that were given up.
        let wanted = [Catalog.consulServices, .consulHealth]
            .map { (catalog: $0, what: "\($0.name), \(count) instances, at Consul itself") }
            .filter { isSelected($0.what) }
        guard !wanted.isEmpty, let consul = try Rival.consul(launcher) else {
            return wanted.map {
                Row(
                    what: $0.what, reach: "-", measured: "consul is not in PATH",
                    verdict: .notMeasured)
            }
        }
        defer { consul.server.crash() }
        let perApp = Self.fleet.perApp
        func service(_ app: String, version: Int) -> String {
            """
            {"ID":"s","Service":"bench.catalog.\(app)","Port":8000,\
            "Tags":["version=\(version).0.0"],"Meta":{"color":"blue","weight":"10"}}
            """
        }
        // One transaction for each app, because single registers would take a minute.
        let operations: [String] = (0..<perApp).map { host in
            let node = "\"Node\":\"host-{N}-\(host)\""
            return """
                {"Node":{"Verb":"set","Node":{\(node),"Address":"10.0.0.1"}}},\
                {"Service":{"Verb":"set",\(node),"Service":\(service("{N}", version: 1))}},\
                {"Check":{"Verb":"set","Check":{\(node),"CheckID":"service:s","Name":"check",\
                "ServiceID":"s","Status":"passing"}}}
                """
        }
        func register(version: Int) -> RequestTemplate {
            let app = "{N/\(perApp)}"
            return Rival.request(
                "PUT", "/v1/catalog/register",
                """
                {"Node":"host-\(app)-0","Address":"10.0.0.1",\
                "Service":\(service(app, version: version))}
                """)
        }
        try Rival.waitForLeader(at: consul.server)
        let apps = Numbers(count: count / perApp)
        var generator = try Generator(consul.server, connections: 4, apps)
        generator.expectedCode = nil
        _ = try generator.closedLoop(
            Rival.request("PUT", "/v1/txn", "[\(operations.joined(separator: ","))]"),
            until: .requests(apps.count))
        return try wanted.enumerated().map { index, wanted in
            let reading = try read(
                wanted.catalog, count: count, at: consul.server,
                change: register(version: index + 2))
            var row = row(wanted.what, reading)
            let megabytes = try consul.server.peakResidentBytes() >> 20
            row.measured = "\(consul.title): \(row.measured); at most \(megabytes) MB"
            return row
        }
    }
}
