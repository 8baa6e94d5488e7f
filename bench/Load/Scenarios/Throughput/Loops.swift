import Glibc

/// Two loops against one. The generator pipelines its requests, and so needs little enough CPU time
/// to share a core with the second loop.
extension Bench {
    private static let loopCount = 2
    /// Long enough that it matters little which loop ends its last requests first.
    private static let sliceSeconds = 0.25
    /// The requests of one write. A node reads 16 KB ahead.
    private static let depth = 32
    /// Lets responses gather, so that one read takes several.
    private static let pauseMicroseconds: UInt32 = 2_000
    private static let fleet = Fleet(app: "loops", host: "host", perApp: 20)

    func loops() throws -> [Row] {
        let what = "pipelined renew, \(Self.loopCount) loops against 1"
        guard launcher.cores.usable.count >= Self.loopCount || options.smoke else {
            let reason = "needs \(Self.loopCount) cores"
            return [Row(what: what, reach: "-", measured: reason, verdict: .notMeasured)]
        }
        let one = try pipelining(loops: 1)
        let two = try pipelining(loops: Self.loopCount)
        var comparison = Comparison()
        try comparison.alternate(
            two, one, seconds: 2 * options.seconds, connections: options.connections,
            slice: min(Self.sliceSeconds, options.seconds / 2))
        try Server.stop([one.server, two.server])
        return [comparison.row(what, ("two loops", "one loop"), atLeast: 1.6)]
    }

    private func pipelining(loops: Int) throws -> Side {
        let node = try launcher.node(loops: loops)
        try fill(node, Self.fleet, count: options.instances)
        var request = Self.fleet.renew
        let sample = try Control(port: node.port).succeed(request)
        let numbers = Numbers(count: options.instances, stride: Numbers.scattered)
        let batches = (0..<options.connections).map { index in
            (0..<Self.depth).flatMap { request.bytes(for: numbers.number(index * Self.depth + $0)) }
        }
        let connections = try Connections()
        try connections.open(batches.count, port: node.port)
        let replyBytes = sample.head.count + sample.body.count
        return Side(
            server: node,
            load: { try pipeline(batches, on: connections, replyBytes: replyBytes, seconds: $0) },
            cores: loops)
    }

    /// Each connection sends its batch again when it has all responses to the last one.
    private func pipeline(
        _ batches: [[UInt8]], on connections: Connections, replyBytes: Int, seconds: Double
    ) throws -> Outcome {
        let start = now()
        let end = start + Int64(seconds * nanosecondsPerSecond)
        var received: [[UInt8]] = batches.map { _ in [] }
        var busyCount = batches.count
        var outcome = Outcome()
        for index in batches.indices { try connections.send(batches[index], on: index) }
        while busyCount > 0 {
            guard now() < end + Generator.stallNanosecondsMax else {
                throw BenchError("pipelined renewals got too few bytes")
            }
            usleep(Self.pauseMicroseconds)
            try connections.receiveBytes(waitingMilliseconds: 0) { index, bytes in
                unsafe bytes.withUnsafeBufferPointer { unsafe received[index] += $0 }
                guard received[index].count >= Self.depth * replyBytes else { return }
                guard received[index].occurrences(of: #"{"code":0,"#) == Self.depth else {
                    throw BenchError("a pipelined renewal was refused")
                }
                received[index].removeAll(keepingCapacity: true)
                outcome.answers += Self.depth
                if now() < end { return try connections.send(batches[index], on: index) }
                busyCount -= 1
            }
        }
        outcome.seconds = Double(now() - start) / nanosecondsPerSecond
        return outcome
    }
}
