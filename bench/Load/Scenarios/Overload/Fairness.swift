import BenchLatencies
import Glibc

/// How many good clients fare while one asks without a pause, and the node makes it wait.
extension Bench {
    private static let clientCount = 5_000
    private static let fleet = Fleet(app: "fair", host: "host", perApp: 20)

    func fairness() throws -> [Row] {
        let node = try launcher.node(settings: "[limits]\nclient_mode = \"enforce\"\n")
        let count = options.smoke ? options.connections : Self.clientCount
        // So few that a client may register them at once.
        let instances = min(options.instances, 400)
        try fill(node, Self.fleet, count: instances)
        let clients = try Generator(
            node, connections: count, Numbers(count: instances, stride: Numbers.scattered))
        func measure() throws -> Outcome {
            // Once each. The node closes new connections that stay silent.
            try clients.openLoop(Self.fleet.renew, rate: Double(count), seconds: 1)
        }
        var (quiet, disturbed): ([Double], [Double]) = ([], [])
        for round in 0...options.rounds {
            let before = try measure().latency
            // A little longer than the good clients are measured.
            let spinner = try Driver(self, node, "spin", seconds: 1.3)
            // Until it has used up what it may send at once.
            usleep(200_000)
            let beside = try measure().latency
            _ = try spinner.output(waitingMilliseconds: 30_000)
            // Round 0 warms up.
            if round == 0 { continue }
            quiet.append(Double(before.valueAtPercentile(99)))
            disturbed.append(Double(beside.valueAtPercentile(99)))
        }
        try node.stop()
        // One stall of the machine spoils the p99 of a round, so the better rounds are compared.
        let (with, without) = (lowerQuartile(disturbed), lowerQuartile(quiet))
        return [
            Row(
                what: "renewals of \(count) clients beside one that spins, and waits for it",
                reach: "p99 <= 1.10 of that without it",
                measured: "p99 \(duration(with)), without it \(duration(without))",
                ratio: decimal(with / max(1, without)),
                verdict: with <= 1.1 * without ? .reached : .missed)
        ]
    }

    /// A quarter of the values is smaller.
    private func lowerQuartile(_ values: [Double]) -> Double { values.sorted()[values.count / 4] }

    /// The `spin` command: fetches from 127.0.0.2 without a pause.
    func spin() throws {
        let connections = try Connections()
        try connections.open(options.connections, port: options.port, source: 2)
        let generator = Generator(connections, Numbers(count: 1))
        let outcome = try generator.closedLoop(Self.fleet.fetch, until: .seconds(options.seconds))
        Console.result("answers=\(outcome.answers)")
    }
}
