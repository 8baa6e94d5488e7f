import BenchLatencies

/// Two servers that take turns in short slices, in the order AB BA.
///
/// The speed of a shared machine drifts by tens of percent within seconds, but hardly between
/// neighbouring slices. The order cancels what is left of the drift, and the median ignores the
/// slices that a stall has spoilt.
struct Comparison {
    private static let sliceSecondsMin = 0.02
    /// A slow server gets slices so long that each connection has this many turns.
    private static let turnsMin = 4.0
    /// The open loop runs at this share of what the slower side can do: busy, but not saturated, so
    /// that latency is the server's and not that of a queue without end.
    private static let openShare = 0.5
    /// Above this share of its core the generator may be what limits the rate.
    private static let generatorShareLimit = 0.95

    /// What one side did in one pair of slices. Times are in nanoseconds.
    private struct Slice {
        var answers = 0.0
        /// The length of the slice, less what the other server took of it.
        var elapsed = 0.0
        /// The server's CPU time during both slices.
        var cpu = 0.0

        /// Work that a server puts off until after its slice counts as time of that slice.
        func rate(cores: Int) -> Double {
            answers * nanosecondsPerSecond / max(1, elapsed, cpu / Double(cores))
        }
    }

    /// All that is known of one side.
    struct Account {
        fileprivate var rates: [Double] = []
        fileprivate var costs: [Double] = []
        fileprivate var answers = 0.0
        fileprivate var cpu = 0.0
        fileprivate var generatorShares: [Double] = []
        fileprivate(set) var bodyBytes = 0...0
        fileprivate(set) var closedLatency = Histogram()
        fileprivate var openLatency = Histogram()

        var rate: Double { median(rates) }
        /// Nanoseconds of CPU for a request. A mean, so it has the rare work that a median hides.
        var cost: Double { cpu / max(1, answers) }
    }

    private var accounts = [Account(), Account()]
    /// The rate at which latency was taken, of both.
    private var openRate: Double?

    var first: Account { accounts[0] }
    var second: Account { accounts[1] }
    /// The first side's rate by the second's.
    var ratio: Estimate { Self.ratio(first.rates, by: second.rates) }
    /// The same of the CPU for a request: in the usual pair, and in all of them together.
    var usualCostRatio: Estimate { Self.ratio(first.costs, by: second.costs) }
    var costRatio: Double { first.cost / max(1, second.cost) }

    /// One sample is the geometric mean of AB and BA. A slice that follows one of the same side
    /// finds warm caches and a stricter scheduler, so single pairs would fall into two heaps, with
    /// the median anywhere between them.
    private static func ratio(_ first: [Double], by second: [Double]) -> Estimate {
        var samples: [Double] = []
        var forward: Double?
        for (own, other) in zip(first, second) {
            let ratio: Double = own / other
            guard let earlier = forward.take() else {
                forward = ratio
                continue
            }
            let product: Double = earlier * ratio
            samples.append(product.squareRoot())
        }
        return Estimate(samples)
    }

    /// Warms both sides up, and adds pairs of slices for `seconds`, but `pairsMax` at most.
    mutating func alternate(
        _ first: Side, _ second: Side, seconds: Double, connections: Int,
        slice: Double = sliceSecondsMin, pairsMax: Int = .max
    ) throws {
        var warmUp = Comparison()
        try warmUp.addPairs([first, second], slice: slice, seconds: seconds / 10, pairsMax / 10)
        let slower = min(warmUp.first.rate, warmUp.second.rate)
        let slice = max(slice, Self.turnsMin * Double(connections) / slower)
        try addPairs([first, second], slice: slice, seconds: seconds, pairsMax)
    }

    private mutating func addPairs(
        _ sides: [Side], slice: Double, seconds: Double, _ pairsMax: Int
    ) throws {
        let end = now() + Int64(seconds * nanosecondsPerSecond)
        var pairs = 0
        repeat {
            for order in [[0, 1], [1, 0]] { try addPair(sides, in: order, seconds: slice) }
            pairs += 2
        } while now() < end && pairs < pairsMax
    }

    private mutating func addPair(_ sides: [Side], in order: [Int], seconds: Double) throws {
        var slices = [Slice(), Slice()]
        var outcomes: [Outcome] = []
        for own in order {
            let (side, other) = (sides[own], sides[1 - own])
            let before = (own: side.servers.cpuNanoseconds, other: other.servers.cpuNanoseconds)
            let outcome = try side.load(seconds)
            guard outcome.answers > 0 else { throw BenchError("a slice without answers") }
            let taken = Double(other.servers.cpuNanoseconds - before.other)
            let used = Double(try side.cpuAtRest() - before.own)
            slices[own].answers = Double(outcome.answers)
            slices[own].elapsed =
                outcome.seconds * nanosecondsPerSecond - taken / Double(other.cores)
            slices[own].cpu += used
            slices[1 - own].cpu += taken
            outcomes.append(outcome)
            if let undo = side.undo {
                try undo()
                _ = try side.cpuAtRest()
            }
        }
        for (index, outcome) in zip(order, outcomes) {
            accounts[index].rates.append(slices[index].rate(cores: sides[index].cores))
            accounts[index].costs.append(max(1, slices[index].cpu) / slices[index].answers)
            accounts[index].cpu += slices[index].cpu
            accounts[index].answers += slices[index].answers
            accounts[index].generatorShares.append(outcome.generatorShare)
            accounts[index].bodyBytes = outcome.bodyBytes
            accounts[index].closedLatency.add(outcome.latency)
        }
    }

    /// Runs an open loop at each side for `seconds`.
    mutating func addLatency(_ first: Side, _ second: Side, seconds: Double) throws {
        let rate = openRate ?? max(1, min(self.first.rate, self.second.rate) * Self.openShare)
        openRate = rate
        for (index, side) in [first, second].enumerated() {
            guard let outcome = try side.openLoop?(rate, seconds) else { continue }
            accounts[index].openLatency.add(outcome.latency)
        }
    }

    /// A yardstick answers one captured body; the node's must all be as long.
    func checkSameBytes() throws {
        guard first.bodyBytes == second.bodyBytes else {
            throw BenchError("bodies of \(first.bodyBytes) bytes against \(second.bodyBytes)")
        }
    }

    /// The row for a goal of the ratio of rates. `names`: of the sides.
    func row(_ what: String, _ names: (String, String), atLeast goal: Double) -> Row {
        var row = row(what, names, reach: ">= \(decimal(goal, places: goal < 10 ? 2 : 0))")
        row.verdict = ratio.verdict(atLeast: goal)
        return row
    }

    /// The row for a load whose rate is fixed, so that only CPU time and latency differ.
    func costRow(_ what: String, _ names: (String, String), atMost goal: Double? = nil) -> Row {
        Row(
            what: what, reach: goal.map { "<= \(decimal($0))x the CPU" } ?? "-",
            measured: "\(names.0) \(duration(median(first.costs))) CPU each,"
                + " \(names.1) \(duration(median(second.costs))), at \(Int(first.rate))/s",
            ratio: "CPU \(usualCostRatio.text), in all \(decimal(costRatio, places: 3))",
            latency: "\(percentiles(first.closedLatency))"
                + " (\(names.1) \(percentiles(second.closedLatency)))",
            verdict: goal.map(usualCostRatio.verdict(atMost:)) ?? .shown)
    }

    func row(_ what: String, _ names: (String, String), reach: String) -> Row {
        var row = Row(
            what: what, reach: reach,
            measured: "\(names.0) \(Int(first.rate))/s (\(duration(first.cost)) CPU each),"
                + " \(names.1) \(Int(second.rate))/s (\(duration(second.cost)))",
            ratio: "\(ratio.text); CPU \(usualCostRatio.text),"
                + " in all \(decimal(costRatio, places: 3))", verdict: .shown)
        let share = max(median(first.generatorShares), median(second.generatorShares))
        if share > Self.generatorShareLimit {
            row.measured += " (generator at \(Int(share * 100)) % of its core)"
        }
        if let openRate {
            row.latency =
                "\(percentiles(first.openLatency)) (\(names.1) \(percentiles(second.openLatency)))"
                + " at \(Int(openRate))/s"
        }
        return row
    }
}

extension Bench {
    /// Compares the two servers that `start` makes, and ends them.
    ///
    /// A process keeps the luck of its addresses and hash seeds, which no number of slices averages
    /// out, so the time is shared among several starts.
    func compare(
        latency: Bool = false, sameBytes: Bool = true, start: () throws -> (Side, Side)
    ) throws -> Comparison {
        var comparison = Comparison()
        let seconds = options.seconds / Double(options.starts)
        for _ in 0..<options.starts {
            let (first, second) = try start()
            // Fewer cancels than a node keeps tombstones, so that no slice pays for their overflow.
            let pairsMax = first.undo == nil ? Int.max : 80_000 / options.registers
            try comparison.alternate(
                first, second, seconds: seconds, connections: options.connections,
                pairsMax: pairsMax)
            if sameBytes { try comparison.checkSameBytes() }
            if latency { try comparison.addLatency(first, second, seconds: seconds / 5) }
            // An orderly stop takes a second.
            for side in [first, second] { side.server.crash() }
        }
        return comparison
    }
}
