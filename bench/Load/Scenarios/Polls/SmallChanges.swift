import BenchLatencies

/// One change of a small app after the other, on a node that has nothing else to do.
extension Bench {
    private static let changed = Fleet(app: "changed", host: "host")
    /// The app has as many consumers as instances.
    private static let changedSize = 20

    /// Without `--other`, the node is compared with a copy of itself.
    func changes() throws -> [Row] {
        let other = options.other.isEmpty ? launcher : otherLauncher
        var comparison = Comparison()
        for _ in 0..<options.starts {
            try comparison.alternate(
                changing(launcher), changing(other),
                seconds: options.seconds / Double(options.starts), connections: 1)
        }
        let what = "a change of a small app reaches \(Self.changedSize) consumers"
        let names = ("node", options.other.isEmpty ? "a copy" : "other")
        return [comparison.costRow(what, names, atMost: 1.02)]
    }

    private func changing(_ build: Launcher) throws -> Side {
        let node = try build.node(settings: "[polls]\ncoalesce_milliseconds = 0")
        try fill(node, Self.changed, count: Self.changedSize)
        let consumers = try Consumers(
            .plain, count: Self.changedSize, of: Self.changed.appName(0), at: node)
        let provider = Control(port: node.port)
        return Side(server: node) { seconds in
            var outcome = Outcome()
            let start = now()
            repeat {
                let known = consumers.latest[0]
                let sent = now()
                _ = try provider.succeed(Self.changed.register(version: "\(sent)"))
                while consumers.latest.contains(known) {
                    guard now() - sent < Generator.stallNanosecondsMax else {
                        throw BenchError("a consumer stays behind")
                    }
                    try consumers.receive()
                }
                outcome.latency.record(UInt64(now() - sent))
                outcome.answers += 1
                outcome.seconds = Double(now() - start) / nanosecondsPerSecond
            } while outcome.seconds < seconds
            return outcome
        }
    }
}
