import BenchSupport
import Glibc

/// Ports of this process that answer every request with 200.
private final class Services {
    private(set) var ports: [UInt16] = []
    private var listeners: [pollfd] = []

    init(count: Int) throws {
        for _ in 0..<count {
            var port: UInt16 = 0
            let listener = unsafe bench_listen(&port)
            guard listener >= 0 else { throw BenchError("cannot listen: errno \(-listener)") }
            ports.append(port)
            listeners.append(pollfd(fd: listener, events: Int16(POLLIN), revents: 0))
        }
    }

    deinit { for listener in listeners { close(listener.fd) } }

    /// Returns the number of requests.
    @discardableResult
    func serve(seconds: Double) -> Int {
        let response = Array("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok".utf8)
        var (request, count) = ([UInt8](repeating: 0, count: 1_024), 0)
        let end = now() + Int64(seconds * 1e9)
        while now() < end {
            _ = unsafe poll(&listeners, nfds_t(listeners.count), 10)
            for listener in listeners where listener.revents != 0 {
                let connection = accept(listener.fd, nil, nil)
                defer { close(connection) }
                // A probe of crash detection sends nothing.
                guard unsafe read(connection, &request, request.count) > 0 else { continue }
                if unsafe write(connection, response, response.count) > 0 { count += 1 }
            }
        }
        return count
    }
}

/// What health costs a node.
extension Bench {
    private static let corePercentMax = 15.0
    private static let megabytesMax = 50.0
    private static let instanceBytesMax = 32.0

    func checks() throws -> [Row] { try httpChecks() + [memoryOfCrashDetection()] }

    private func httpChecks() throws -> [Row] {
        let node = try launcher.node(settings: "[checks]\nallow = [\"127.0.0.1\"]")
        let (services, count) = (try Services(count: 250), options.waiters)
        let fleet = Fleet(app: "checked", host: "host", perApp: 20)
        let (client, empty) = (Control(port: node.port), try node.residentBytes())
        let interval = options.smoke ? 1.0 : 10
        for number in 0..<count {
            let port = services.ports[number % services.ports.count]
            let request = fleet.register(
                port: port, check: "%2Fhealth+interval%3D\(Int(interval))s")
            _ = try client.succeed(request, number)
            // Spreads the first runs over an interval, as in a fleet that has grown.
            services.serve(seconds: interval / Double(count) / 10)
        }
        services.serve(seconds: interval)
        func probeCount() throws -> Int {
            try Gauge.sum(of: "discovery_probes_total", with: "result=", node.admin)
        }
        let probesBefore = try probeCount()
        var (shares, runs) = ([Double](), 0)
        for _ in 0..<3 {
            let before = node.cpuNanoseconds()
            runs += services.serve(seconds: interval)
            shares.append(Double(node.cpuNanoseconds() - before) / (interval * 1e9) * 100)
        }
        let megabytes = Double(try node.residentBytes() - empty) / 1e6
        let passed = try Gauge.sum(
            of: "discovery_check_runs_total", with: "result=\"passed\"", node.admin)
        guard runs >= 2 * count, passed >= runs else {
            throw BenchError("\(runs) runs of \(count) checks in three intervals, \(passed) passed")
        }
        let probes = try probeCount() - probesBefore
        guard options.smoke || probes == 0 else {
            throw BenchError("\(probes) probes of crash detection were measured with the checks")
        }
        try node.stop()
        return [
            Row(
                what: "\(count) HTTP checks every \(Int(interval)) s: share of a core",
                reach: "<= 15 %",
                measured:
                    "\(decimal(median(shares), places: 1)) % at \(runs / Int(3 * interval)) runs/s",
                verdict: median(shares) <= Self.corePercentMax ? .reached : .missed),
            Row(
                what: "their memory, with their instances", reach: "<= 50 MB",
                measured: "\(decimal(megabytes, places: 1)) MB",
                verdict: megabytes <= Self.megabytesMax ? .reached : .missed),
        ]
    }

    /// Crash detection is all that an instance without checks pays for.
    private func memoryOfCrashDetection() throws -> Row {
        let (port, count) = (try Connections.freePort(), options.scale)
        let fleet = Fleet(app: "plain", host: "host", perApp: 20)
        func bytes(detectsCrashes: Bool) throws -> Double {
            let node = try launcher.node(settings: "[checks]\ndetect_crashes = \(detectsCrashes)")
            let empty = try node.residentBytes()
            try sendAll(fleet.register(port: port), Numbers(count: count), to: node)
            let used = try node.residentBytes() - empty
            try node.stop()
            return Double(used) / Double(count)
        }
        let rounds = try (0..<min(3, options.rounds)).map { _ in
            (with: try bytes(detectsCrashes: true), without: try bytes(detectsCrashes: false))
        }
        let extra = median(rounds.map { $0.with - $0.without })
        return Row(
            what: "memory of health for each of \(count) instances without checks",
            reach: "<= 32 bytes",
            measured: "\(decimal(extra, places: 0)) bytes, of "
                + decimal(median(rounds.map(\.with)), places: 0),
            verdict: extra <= Self.instanceBytesMax ? .reached : .missed)
    }
}
