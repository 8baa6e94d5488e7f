import BenchSupport
import Glibc

/// Stands in for the API server of Kubernetes: each app is a slice of 100 pods.
private final class SliceServer {
    static let podsPerSlice = 100
    private static let noServices =
        #"{"kind":"ServiceList","metadata":{"resourceVersion":"1"},"items":[]}"#

    private(set) var port: UInt16 = 0
    private var listener: Int32 = -1
    private var client: Int32 = -1

    init() throws {
        listener = unsafe bench_listen(&port)
        guard listener >= 0 else { throw BenchError("cannot listen: errno \(-listener)") }
    }

    deinit { for descriptor in [listener, client] { close(descriptor) } }

    static func slice(_ number: Int, isFirstReady: Bool = true) -> String {
        let pods = (0..<podsPerSlice).map { pod in
            let isReady = isFirstReady || pod > 0
            return """
                {"addresses":["10.\(number / 256).\(number % 256).\(pod)"],"conditions":\
                {"ready":\(isReady),"serving":\(isReady),"terminating":false},"targetRef":\
                {"kind":"Pod","namespace":"shop","name":"web-\(number)-7c5ddbdf54-\(pod)",\
                "uid":"0b0e3c2a-8f6d-4b7e-9c1a-5d2f7e8a9b3c"},"nodeName":"worker-\(pod)",\
                "zone":"east-a"}
                """
        }
        return """
            {"metadata":{"name":"web-\(number)","namespace":"shop","resourceVersion":"1",\
            "labels":{"discovery.app":"pods.\(number)"}},"addressType":"IPv4",\
            "ports":[{"name":"http","port":8080}],"endpoints":[\(pods.joined(separator: ","))]}
            """
    }

    /// The importer refuses a list that repeats a `continue` token.
    static func pages(ofSlices count: Int, slicesPerPage: Int) -> [String] {
        stride(from: 0, to: count, by: slicesPerPage).map { first in
            let end = min(count, first + slicesPerPage)
            return """
                {"kind":"EndpointSliceList","metadata":{"resourceVersion":"1",\
                "continue":"\(end < count ? String(end) : "")"},\
                "items":[\((first..<end).map { slice($0) }.joined(separator: ","))]}
                """
        }
    }

    /// Returns when the watch has begun.
    func serve(_ pages: [String]) throws {
        for body in pages + [""] {
            // The importer lists the Services on a thread of its own, at any time.
            while try nextRequest().contains("/services?") { try respond(Self.noServices) }
            try respond(body)
        }
    }

    private func nextRequest() throws -> String {
        close(client)
        var entry = pollfd(fd: listener, events: Int16(POLLIN), revents: 0)
        guard unsafe poll(&entry, 1, 120_000) == 1 else {
            throw BenchError("the importer does not call")
        }
        client = accept(listener, nil, nil)
        var request = [UInt8](repeating: 0, count: 4_096)
        let count = unsafe read(client, &request, request.count)
        return String(decoding: request.prefix(max(0, count)), as: UTF8.self)
    }

    private func respond(_ body: String) throws {
        try send("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n\(body)")
    }

    func send(_ line: String) throws {
        let bytes = Array((line + "\n").utf8)
        guard unsafe write(client, bytes, bytes.count) == bytes.count else {
            throw BenchError("the importer has hung up")
        }
    }
}

extension Bench {
    func importing() throws -> [Row] {
        let count = options.smoke ? 100 : 20_000
        let (few, many) = (try importing(count), try importing(10 * count))
        let ratio = many.changeCost / max(1, few.changeCost)
        let growth = Row(
            what: "CPU of a change among ten times the pods", reach: "<= 2",
            measured: "\(decimal(ratio)) times",
            verdict: ratio <= 2 ? .reached : .missed)
        return few.rows + many.rows + [growth]
    }

    private func importing(_ count: Int) throws -> (rows: [Row], changeCost: Double) {
        let (api, node) = (try SliceServer(), try launcher.node())
        let admin = try node.admin
        let pages = SliceServer.pages(
            ofSlices: count / SliceServer.podsPerSlice, slicesPerPage: options.smoke ? 3 : 50)
        let start = now()
        let importer = try Server(
            Server.Launch(
                name: "the importer",
                arguments: [
                    options.server, "kubernetes", "import", "--cluster", "east", "--env", "dev",
                    "--server", "127.0.0.1:\(node.port)", "--api", "http://127.0.0.1:\(api.port)",
                ], port: 0, waits: false))
        try api.serve(pages)
        for part in 1...20 {
            try Waiters.wait("more pods") {
                try Gauge.sum(of: "discovery_instances_permanent", admin) >= count * part / 20
            }
        }
        try node.waitUntilStored()
        let time = Double(now() - start)
        // A second round reads the registry too, and so needs the most memory.
        try api.serve(pages)
        let (client, fetch) = (
            Control(port: node.port), SDK.get("/discovery/fetch?env=dev&appid=pods.0&status=2")
        )
        var (delays, costs): ([Double], [Double]) = ([], [])
        for round in 0..<(options.smoke ? 2 : 200) {
            let isReady = round % 2 == 1
            let event =
                #"{"type":"MODIFIED","object":\#(SliceServer.slice(0, isFirstReady: isReady))}"#
            let (sent, used) = (now(), importer.cpuNanoseconds())
            try api.send(event)
            try Waiters.wait("the change") {
                String(decoding: try client.succeed(fetch).body, as: UTF8.self).contains("web-0")
                    != isReady
            }
            delays.append(Double(now() - sent))
            costs.append(Double(importer.cpuNanoseconds() - used))
        }
        let (megabytes, scale) = (
            try importer.peakResidentBytes() / 1_000_000, max(1, count / 20_000)
        )
        importer.crash()
        try node.stop()
        let rows = [
            Row(
                what: "importing \(count) pods", reach: "<= \(10 * scale) s, \(100 * scale) MB",
                measured: "\(duration(time)), \(megabytes) MB",
                verdict: time <= Double(scale) * 1e10 && megabytes <= 100 * scale
                    ? .reached : .missed),
            Row(
                what: "a change in a slice of 100 among them", reach: "<= 1 s",
                measured:
                    "\(duration(median(delays))), \(duration(median(costs))) of the importer's CPU",
                verdict: median(delays) <= 1e9 ? .reached : .missed),
        ]
        return (rows, median(costs))
    }
}
