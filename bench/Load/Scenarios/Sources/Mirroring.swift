import Glibc

/// `discovery mirror consul` between a real Consul and a node.
extension Bench {
    private static let mirroredCount = 20_000

    func mirroring() throws -> [Row] {
        try [20, 2].flatMap { try mirroring(perService: $0) }
    }

    private func mirroring(perService: Int) throws -> [Row] {
        let count = Self.mirroredCount
        let what = "mirroring \(count) instances in \(count / perService) services"
        guard let consul = try Rival.consul(launcher) else {
            return [
                Row(
                    what: what, reach: "<= 15 s", measured: "consul is not in PATH",
                    verdict: .notMeasured)
            ]
        }
        defer { consul.server.crash() }
        try Rival.waitForLeader(at: consul.server)
        try fill(consul.server, perService: perService)

        let node = try launcher.node(settings: "[consul]\nenabled = true")
        let (admin, start) = (try node.admin, now())
        let mirror = try Server(
            Server.Launch(
                name: "the mirror",
                arguments: [
                    options.server, "mirror", "consul", "http://127.0.0.1:\(consul.server.port)",
                    "--env", "dev", "--server", "127.0.0.1:\(node.port)",
                ], port: 0, waits: false))
        while try Gauge.sum(of: "discovery_instances_permanent", admin) < count {
            guard now() - start < 120_000_000_000 else { throw BenchError("copies are missing") }
            usleep(50_000)
        }
        try node.waitUntilStored()
        let time = Double(now() - start)
        let changes = try changeRows(perService: perService, from: consul.server, to: node)
        let rest = try restRow(of: mirror, at: consul.server)
        let megabytes = try mirror.peakResidentBytes() / 1_000_000
        mirror.crash()
        try node.stop()
        let first = Row(
            what: what, reach: "<= 15 s", measured: "\(duration(time)), \(megabytes) MB",
            verdict: time <= 15e9 ? .reached : .missed)
        return [first] + changes + [rest]
    }

    /// The generator's connections end with this function, so they do not count as the mirror's.
    private func fill(_ consul: Server, perService: Int) throws {
        var generator = try Generator(consul, connections: 32, Numbers(count: Self.mirroredCount))
        generator.expectedCode = nil
        _ = try generator.closedLoop(
            Self.registration(perService: perService), until: .requests(Self.mirroredCount))
    }

    private static func registration(
        perService: Int, color: String = "blue", version: String = "7", status: String = "passing"
    ) -> RequestTemplate {
        Rival.request(
            "PUT", "/v1/catalog/register",
            """
            {"Node":"machine-{N/10}","Address":"10.0.0.1","Service":{"ID":"web-{N}",\
            "Service":"web-{N/\(perService)}","Address":"host-{N}.invalid","Port":8000,\
            "Tags":["\(color)"],"Meta":{"version":"\(version)"}},\
            "Check":{"CheckID":"web-{N}","Name":"up","ServiceID":"web-{N}","Status":"\(status)"}}
            """)
    }

    /// Each change follows the arrival of the last one, so it meets a mirror that is busy.
    private func changeRows(perService: Int, from consul: Server, to node: Server) throws -> [Row] {
        let (writer, reader) = (Control(port: consul.port), Control(port: node.port))
        let read = Rival.request("GET", "/v1/health/service/web-{N/\(perService)}")
        let changes = [
            ("health", "critical", Self.registration(perService: perService, status: "critical")),
            ("tags", "green", Self.registration(perService: perService, color: "green")),
            ("metadata", "beta", Self.registration(perService: perService, version: "beta")),
        ]
        return try changes.map { what, mark, change in
            let delays = try (0..<9).map { round in
                let (number, sent) = (round * 1_301, now())
                _ = try writer.exchange(change, number)
                while try reader.exchange(read, number).body.firstPosition(of: mark) == nil {
                    guard now() - sent < 60_000_000_000 else { throw BenchError("no change") }
                    usleep(5_000)
                }
                return Double(now() - sent)
            }
            return Row(
                what: "a change of \(what) among them", reach: "<= 2 s",
                measured: "\(duration(median(delays))), at most \(duration(delays.max() ?? 0))",
                verdict: median(delays) <= 2e9 ? .reached : .missed)
        }
    }

    /// Over the minute that begins ten seconds after the last change.
    private func restRow(of mirror: Server, at consul: Server) throws -> Row {
        sleep(10)
        let (before, start) = ([consul, mirror].map { $0.cpuNanoseconds() }, now())
        var connections = 0
        for _ in 0..<60 {
            sleep(1)
            connections = max(connections, Self.connectionCount(to: consul.port))
        }
        let shares = zip([consul, mirror], before).map {
            decimal(100 * Double($0.cpuNanoseconds() - $1) / Double(now() - start), places: 1)
        }
        return Row(
            what: "the mirror at rest", reach: "<= 16 connections",
            measured: "\(connections) connections; Consul \(shares[0]) % and the mirror "
                + "\(shares[1]) % of a core", verdict: connections <= 16 ? .reached : .missed)
    }

    private static func connectionCount(to port: UInt16) -> Int {
        let table = String(decoding: contents(of: "/proc/net/tcp"), as: UTF8.self)
        return table.split(separator: "\n").map { $0.split(separator: " ") }.count { fields in
            let remote = fields[2].split(separator: ":").last.flatMap { UInt16($0, radix: 16) }
            return remote == port && fields[3] == "01"
        }
    }
}
