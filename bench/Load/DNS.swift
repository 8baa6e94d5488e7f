/// dnsperf asks a node and CoreDNS for the same A records, 20 in each response.
extension Bench {
    func dns() throws -> [Row] {
        var row = Row(
            what: "DNS, against CoreDNS with a zone file", reach: ">= 2 times its rate",
            measured: "coredns or dnsperf is not in PATH", verdict: .notMeasured)
        let apps = (0..<options.instances / 20).map { "bench.dns.\($0)" }
        let hosts = apps.flatMap { app in (1...20).map { (app: app, address: "10.0.0.\($0)") } }
        guard firstLine(printedBy: "command -v dnsperf") != nil,
            let rival = try Rival.coreDNS(launcher, records: hosts.map { "\($0).app 5 IN A \($1)" })
        else { return [row] }
        defer { rival.server.crash() }
        let port = try Connections.freePort()
        let node = try launcher.node(settings: "[dns]\nlisten = \"127.0.0.1:\(port)\"")
        let control = Control(port: node.port)
        for (app, address) in hosts {
            let form = "appid=\(app)&env=dev&zone=sh001&hostname=\(address)&addrs=\(address):80"
            _ = try control.succeed(SDK.post("/discovery/register", form: form + "&status=1"))
        }
        let queries = try TemporaryFile(Array(apps.map { "\($0).app.discovery A\n" }.joined().utf8))
        var rates: (node: [Double], rival: [Double]) = ([], [])
        for _ in 0..<options.rounds {
            rates.node.append(try queryRate(at: port, queries))
            rates.rival.append(try queryRate(at: rival.server.port, queries))
        }
        try node.stop()
        let ratios = zip(rates.node, rates.rival).map(/)
        row.measured =
            "node \(decimal(median(rates.node), places: 0))/s, "
            + "\(rival.title) \(decimal(median(rates.rival), places: 0))/s"
        (row.ratio, row.verdict) = (spread(ratios), median(ratios) >= 2 ? .reached : .missed)
        return [row]
    }

    /// Throws unless every query gets NOERROR, and responses are long enough for 20 records.
    private func queryRate(at port: UInt16, _ queries: TemporaryFile) throws -> Double {
        let command = """
            dnsperf -s 127.0.0.1 -p \(port) -d \(queries.path) -l \(options.seconds) \
            -q \(options.connections) | awk '/Queries lost/ { lost = $3 } \
            /packet size/ { size = $7 } \
            /NOERROR [0-9]+ .100.00%.$/ { isRight = 1 } \
            /per second/ && isRight && lost == 0 && size >= 320 { print $4 }'
            """
        guard let rate = firstLine(printedBy: command).flatMap(Double.init) else {
            throw BenchError("dnsperf has lost queries, or got other responses, at port \(port)")
        }
        return rate
    }
}
