import BenchSupport
import Glibc

/// Two loops against one. One generator could not keep two loops busy, so two processes of this
/// program drive each node, on cores of their own.
extension Bench {
    private static let generatorCount = 2
    private static let loopCount = 2
    /// A driver's start, end and its last answers.
    private static let driverMillisecondsMax: Int32 = 30_000
    /// Long enough that it matters little which driver begins first.
    private static let sliceSeconds = 0.2
    private static let fleet = Fleet(app: "loops", host: "host", perApp: 20)

    /// Renewals of a node with two loops against a node with one.
    func loops() throws -> [Row] {
        let what = "renew, \(Self.loopCount) loops against 1"
        let reach = ">= 1.60"
        let cores = launcher.cores.usable.count
        let enough = launcher.cores.fit(servers: Self.loopCount + Self.generatorCount - 1)
        guard enough || options.smoke else {
            let needed = Self.loopCount + Self.generatorCount
            return [
                Row(
                    what: what, reach: reach,
                    measured: "needs \(needed) cores (2 loops, 2 generators), there are \(cores)",
                    verdict: .notMeasured)
            ]
        }
        let one = try launcher.node(loops: 1)
        let two = try launcher.node(loops: Self.loopCount)
        for node in [one, two] { try fill(node, Self.fleet, count: options.instances) }
        var comparison = Comparison()
        try comparison.alternate(
            Side(server: two, load: { try drive(two, seconds: $0) }, cores: Self.loopCount),
            Side(server: one) { try drive(one, seconds: $0) },
            seconds: options.seconds, connections: options.connections,
            slice: min(Self.sliceSeconds, options.seconds / 2))
        try Server.stop([one, two])
        return [comparison.row(what, ("two loops", "one loop"), atLeast: 1.6)]
    }

    /// The `drive` command: renews at the node of `--port` and prints what came of it.
    func drive() throws {
        let connections = try Connections()
        try connections.open(options.connections, port: options.port)
        let generator = Generator(
            connections, Numbers(count: options.instances, stride: Numbers.scattered))
        let outcome = try generator.closedLoop(
            Self.fleet.renew, until: .seconds(options.seconds))
        let nanoseconds = Int(outcome.seconds * nanosecondsPerSecond)
        let share = Int(outcome.generatorShare * 100)
        Console.result("answers=\(outcome.answers) nanoseconds=\(nanoseconds) share=\(share) ")
    }

    /// Runs the drivers against a node, all at once, and adds up what they did.
    private func drive(_ node: Server, seconds: Double) throws -> Outcome {
        let drivers = try (0..<Self.generatorCount).map {
            try Driver(self, node, "drive", seconds: seconds, number: $0)
        }
        var sum = Outcome()
        for driver in drivers {
            let output = try driver.output(waitingMilliseconds: Self.driverMillisecondsMax)
            guard let answers = output.number(after: "answers="),
                let nanoseconds = output.number(after: "nanoseconds="),
                let share = output.number(after: "share=")
            else { throw BenchError("a driver failed: \(String(decoding: output, as: UTF8.self))") }
            sum.answers += answers
            sum.seconds = max(sum.seconds, Double(nanoseconds) / nanosecondsPerSecond)
            sum.generatorShare = max(sum.generatorShare, Double(share) / 100)
        }
        return sum
    }
}
