import Glibc

/// `discovery forward` in front of a healthy node.
extension Bench {
    func forwarding() throws -> [Row] {
        try forwardedRates() + (options.smoke ? [20] : [200, 2_000]).flatMap(remembering)
    }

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
            let (node, state) = (try launcher.node(), try TemporaryFolder())
            try fill(node, fleet, count: count * fleet.perApp)
            let forward = try forwarder(options.server, to: node, ["--state", state.path])
            let client = Control(port: forward.port)
            for app in 0..<count {
                _ = try client.succeed(fleet.polls(since: 0), app * fleet.perApp)
            }
            let before = try Gauge.sum(of: "discovery_requests_total", node.admin)
            sleep(UInt32(seconds))
            let requests = try Gauge.sum(of: "discovery_requests_total", node.admin) - before
            let megabytes = try forward.peakResidentBytes() / 1_000_000
            forward.crash()
            withExtendedLifetime(state) {}
            return Row(
                what: what, reach: "one refresh of each list",
                measured: "\(megabytes) MB, \(requests) requests in \(seconds) s",
                verdict: requests <= count ? .reached : .missed)
        }
    }
}
