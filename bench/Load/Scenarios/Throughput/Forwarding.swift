import Glibc

/// `discovery forward` in front of a healthy node.
extension Bench {
    func forwarding() throws -> [Row] {
        try forwardedCosts() + forwardedLargeList() + forwardedRates()
            + (options.smoke ? [20] : [200, 2_000]).flatMap(remembering)
    }

    /// On port 0, `forward` has no default state folder, so it writes only where `flags` say.
    private func forwarder(_ program: String, to node: Server, _ flags: [String] = []) throws
        -> Server
    {
        try Server(
            Server.Launch(
                name: "forward",
                arguments: [
                    program, "forward", "--listen", "127.0.0.1:0", "--server",
                    "127.0.0.1:\(node.port)",
                ] + flags, cores: launcher.cores.forServer(1), portMarker: "forwarding 127.0.0.1:"))
    }

    private func forwardedCosts() throws -> [Row] {
        let fleet = Self.usual
        let loads = [
            ("renew", fleet.renew, 1.5),
            ("polls with news, \(fleet.perApp) instances,", fleet.polls(since: 0), 2),
        ]
        return try loads.flatMap { name, request, goal in
            try selected("\(name) through forward, against nginx") { what in
                guard Launcher.hasNginx else { return Self.withoutNginx(what) }
                let node = try filled(launcher.node())
                return try compare {
                    try keep(node, fleet, count: options.instances)
                    return try (
                        side(storingForwarder(to: node), request),
                        side(launcher.nginx(proxying: node), request)
                    )
                }.costRow(what, ("forward", "nginx"), atMost: goal)
            }
        }
    }

    private func forwardedLargeList() throws -> [Row] {
        let (fleet, count) = (Fleet(app: "large", host: "host"), options.smoke ? 200 : 3_000)
        let request = fleet.polls(since: 0, gzip: true)
        // A slice gives each connection several turns, and would last seconds with all of them.
        var narrow = self
        narrow.launcher.options.connections = min(options.connections, 8)
        let what = "polls with gzip, \(count) instances, through forward, against nginx"
        return try selected(what) { what in
            guard Launcher.hasNginx else { return Self.withoutNginx(what) }
            let node = try launcher.node()
            try fill(node, fleet, count: count)
            let isCompressed = try arrivesCompressed(
                request, count: count, at: storingForwarder(to: node))
            // A compressed body has no readable code, so a response in the other form ends the run.
            let (numbers, code) = (Numbers(count: count), isCompressed ? nil : 0)
            var row = try narrow.compare(sameBytes: isCompressed) {
                try keep(node, fleet, count: count)
                return try (
                    narrow.side(storingForwarder(to: node), request, numbers, code: code),
                    narrow.side(launcher.nginx(proxying: node), request, numbers, code: nil)
                )
            }.costRow(what, ("forward", "nginx"))
            row.reach = "arrives compressed"
            row.measured += isCompressed ? "; compressed" : "; not compressed"
            row.verdict = isCompressed ? .reached : .missed
            return row
        }
    }

    /// Throws unless the list, in either form, has `count` instances.
    private func arrivesCompressed(
        _ request: RequestTemplate, count: Int, at server: Server
    ) throws -> Bool {
        let reply = try Control(port: server.port).exchange(request)
        let head = String(decoding: reply.head, as: UTF8.self).lowercased()
        let isCompressed = head.contains("content-encoding: gzip")
        let list = try isCompressed ? reply.body.gunzipped() : reply.body
        let found = list.occurrences(of: "\"hostname\":")
        guard found == count else {
            throw BenchError("\(server.name) lists \(found) instances, not \(count)")
        }
        return isCompressed
    }

    /// With a state folder, as in production.
    private func storingForwarder(to node: Server) throws -> Server {
        let state = try TemporaryFolder()
        let forward = try forwarder(options.server, to: node, ["--state", state.path])
        forward.store = state
        return forward
    }

    /// Both sides call one node, which shares their core.
    private func forwardedRates() throws -> [Row] {
        let (fleet, node) = (Self.usual, try filled(launcher.node()))
        let other = options.other.isEmpty ? options.server : options.other
        let loads = [
            ("renew", fleet.renew), ("register", fleet.register()), ("fetch", fleet.fetch),
            ("polls with news", fleet.polls(since: 0)),
        ]
        return try loads.flatMap { name, request in
            try selected("\(name) through forward, against the other build") {
                try keep(node, fleet, count: options.instances)
                return try compare(sameBytes: false) {
                    try (
                        side(forwarder(options.server, to: node), request),
                        side(forwarder(other, to: node), request)
                    )
                }.row($0, ("forward", "other"), atLeast: 0.9)
            }
        }
    }

    /// A client reads each list once. Then only the refreshes reach the node.
    private func remembering(count: Int) throws -> [Row] {
        try selected("forward with \(count) lists of \(Self.usual.perApp) instances") { what in
            let (fleet, seconds) = (Self.usual, options.smoke ? 1 : 45)
            let node = try launcher.node()
            try fill(node, fleet, count: count * fleet.perApp)
            let forward = try storingForwarder(to: node)
            let client = Control(port: forward.port)
            for app in 0..<count {
                _ = try client.succeed(fleet.polls(since: 0), app * fleet.perApp)
            }
            let before = try Gauge.sum(of: "discovery_requests_total", node.admin)
            sleep(UInt32(seconds))
            let requests = try Gauge.sum(of: "discovery_requests_total", node.admin) - before
            let megabytes = try forward.peakResidentBytes() / 1_000_000
            forward.crash()
            return Row(
                what: what, reach: "one refresh of each list",
                measured: "\(megabytes) MB, \(requests) requests in \(seconds) s",
                verdict: requests <= count ? .reached : .missed)
        }
    }
}
