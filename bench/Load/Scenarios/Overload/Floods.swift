import BenchSupport
import Glibc

/// The worst renewal while thousands of connections each send one costly request.
extension Bench {
    func floods() throws -> [Row] {
        let count = options.smoke ? 50 : 5_000
        let body = RequestTemplate(
            "POST /discovery/register HTTP/1.1\r\nHost: h\r\nContent-Length: 262144\r\n\r\n"
                + String(repeating: "x", count: 262_000))
        let names = (0..<200).map { "&appid=none.{N}.\($0)&latest_timestamp=0" }.joined()
        let floods = [
            ("unfinished bodies of 256 KB", body, "[limits]\nmemory_megabytes = 400", 100),
            ("polls of 200 unknown apps", SDK.get("/discovery/polls?env=dev\(names)"), "", 50),
        ]
        return try floods.map { what, request, settings, milliseconds in
            var request = request
            return try floodRow(
                "\(count) \(what)", milliseconds: milliseconds, count: count, settings: settings
            ) { _ = request.send($0, to: $1) }
        }
    }

    /// `send` gets the number and the descriptor of each connection.
    func floodRow(
        _ what: String, milliseconds: Int, count: Int, settings: String, send: (Int, Int32) -> Void
    ) throws -> Row {
        let runs = try (0..<(options.smoke ? 1 : 5)).map { _ in
            try worstRenewal(count: count, settings: settings, beside: send)
        }
        return Row(
            what: "worst renewal beside \(what)", reach: "<= \(milliseconds) ms in each run",
            measured: runs.map(duration).joined(separator: ", "),
            verdict: runs.allSatisfy { $0 <= Double(milliseconds) * 1e6 } ? .reached : .missed)
    }

    /// One renewal is under way at all times, from the first request until the node is at rest.
    private func worstRenewal(
        count: Int, settings: String, beside send: (Int, Int32) -> Void
    ) throws -> Double {
        let (node, fleet) = (try launcher.node(settings: settings), Fleet(app: "good", host: "h"))
        try fill(node, fleet, count: 1)
        let (good, renewal) = (Control(port: node.port), fleet.renew)
        _ = try good.succeed(renewal)
        var flood: [Int32] = []
        defer { for descriptor in flood { bench_reset(descriptor) } }
        while flood.count < count {
            let descriptor = bench_connect(node.port, 1, 10_000, 2)
            guard descriptor >= 0 else { throw BenchError("cannot connect: errno \(-descriptor)") }
            flood.append(descriptor)
        }
        var (sent, worst) = (0, Int64(0))
        var end = Int64.max
        while now() < end {
            let start = now()
            try good.send(renewal)
            while sent < count {
                // A connection that the node has closed meanwhile takes nothing.
                send(sent, flood[sent])
                sent += 1
                if sent == count { end = now() + (options.smoke ? 100_000_000 : 3_000_000_000) }
                if good.isReadable() { break }
            }
            guard try good.receive().body.starts(with: #"{"code":0,"#.utf8) else {
                throw BenchError("a renewal was refused")
            }
            worst = max(worst, now() - start)
        }
        return Double(worst)
    }
}
