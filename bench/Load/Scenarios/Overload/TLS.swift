import BenchLatencies
import BenchSupport
import Glibc

/// The memory of polls that are held over TLS, and renewals while all their clients reconnect.
extension Bench {
    private static let pollBytesMax = 14.5 * 1024
    private static let stormNanosecondsMax = 250e6

    func tls() throws -> [Row] {
        let (certificate, key) = (try TemporaryFile(), try TemporaryFile())
        try makeCertificate(certificate, key)
        // One process plays all clients, and needs more than 10 s to get round to the last one.
        let settings = """
            [tls]
            listen = "127.0.0.1:0"
            certificate = "\(certificate.path)"
            key = "\(key.path)"
            [limits]
            head_seconds = 60
            """
        defer { withExtendedLifetime((certificate, key)) {} }
        return try [parkOverTLS, reconnectAtOnce].map { scenario in
            let node = try launcher.node(settings: settings)
            let row = try scenario(node)
            try node.stop()
            return row
        }
    }

    private func parkOverTLS(_ node: Server) throws -> Row {
        let clients = try SecureClients(node)
        func residentBytes(afterAdding count: Int) throws -> Int {
            for _ in 0..<count {
                let descriptor = try clients.connect()
                try clients.greet(descriptor)
                try clients.poll(descriptor)
            }
            try clients.waitUntilHeld()
            return try node.residentBytes()
        }
        // The first ones warm up.
        let before = try residentBytes(afterAdding: 20)
        // On a slow machine more would not all be in before the first hold ends.
        let count = min(options.waiters, 5_000)
        let each = Double(try residentBytes(afterAdding: count) - before) / Double(count)
        return Row(
            what: "parked polls over TLS, \(count)", reach: "<= 14.5 KB of RSS each",
            measured: kilobytes(each), verdict: each <= Self.pollBytesMax ? .reached : .missed)
    }

    private func reconnectAtOnce(_ node: Server) throws -> Row {
        let fleet = Fleet(app: "storm", host: "host")
        let provider = Control(port: node.port)
        _ = try provider.succeed(fleet.register())
        let clients = try SecureClients(node)
        let descriptors = try (0..<options.parked).map { _ in try clients.connect() }
        // The node stands still meanwhile, so that it finds all greetings at once.
        kill(node.process, SIGSTOP)
        for descriptor in descriptors { try clients.greet(descriptor) }
        kill(node.process, SIGCONT)
        let begin = now()
        var latency = Histogram()
        for (index, descriptor) in descriptors.enumerated() {
            if index.isMultiple(of: 20) {
                let start = now()
                _ = try provider.succeed(fleet.renew)
                latency.record(UInt64(now() - start))
            }
            try clients.poll(descriptor)
        }
        try clients.waitUntilHeld()
        let worst = Double(latency.max)
        return Row(
            what: "renewals while \(options.parked) clients shake hands at once",
            reach: "each within 250 ms; every client gets in",
            measured: "worst \(duration(worst)); all in after \(duration(Double(now() - begin)))",
            latency: percentiles(latency),
            verdict: worst <= Self.stormNanosecondsMax ? .reached : .missed)
    }

    private func makeCertificate(_ certificate: TemporaryFile, _ key: TemporaryFile) throws {
        let log = try TemporaryFile()
        let arguments = [
            "/usr/bin/openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
            "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=bench", "-keyout", key.path,
            "-out", certificate.path,
        ]
        let process = try Server.spawn(
            Server.Launch(name: "openssl", arguments: arguments), output: log.descriptor)
        var status: Int32 = 0
        guard unsafe bench_reap(process, 10_000, &status) == 1, status == 0 else {
            throw BenchError("openssl: \(String(decoding: contents(of: log.path), as: UTF8.self))")
        }
    }
}

/// Clients that each send one poll over TLS, for an app that never comes.
private final class SecureClients {
    private static let request =
        "GET /discovery/polls?appid=none&env=dev&latest_timestamp=0 HTTP/1.1\r\nHost: h\r\n\r\n"

    private let port: UInt16
    private let admin: Control
    private var descriptors: [Int32] = []

    init(_ node: Server) throws {
        guard let port = Array(node.logTail.utf8).number(after: "TLS on 127.0.0.1:") else {
            throw BenchError("the node does not serve TLS:\n\(node.logTail)")
        }
        self.port = UInt16(port)
        admin = try node.admin
    }

    deinit { for descriptor in descriptors { bench_reset(descriptor) } }

    func connect() throws -> Int32 {
        let descriptor = bench_connect(port, 0, 30_000, 1)
        guard descriptor >= 0 else { throw BenchError("cannot connect: errno \(-descriptor)") }
        descriptors.append(descriptor)
        return descriptor
    }

    func greet(_ descriptor: Int32) throws {
        if bench_tls_greet(descriptor) == 0 { throw BenchError("a greeting could not be sent") }
    }

    func poll(_ descriptor: Int32) throws {
        if unsafe bench_tls_finish(descriptor, Self.request) == 0 {
            throw BenchError("a handshake failed")
        }
    }

    /// A poll whose hold has ended meanwhile counts too.
    func waitUntilHeld() throws {
        try Waiters.wait("all polls to be held") {
            let ended = try Gauge.sum(of: "discovery_poll_wake_total", with: "timeout", admin)
            return try ended + Gauge.pollers(admin) == descriptors.count
        }
    }
}
