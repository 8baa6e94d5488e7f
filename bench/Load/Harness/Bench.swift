/// What all scenarios share: starting servers, and filling and checking a node.
struct Bench {
    var launcher: Launcher

    init(_ options: Options) { launcher = Launcher(options: options) }

    var options: Options { launcher.options }

    /// Starts the program of `--other`, with the same engine.
    var otherLauncher: Launcher {
        var other = launcher
        other.options.server = options.other
        return other
    }

    /// The row that `measure` makes of its name, unless `--only` leaves it out.
    func selected(_ what: String, _ measure: (String) throws -> Row) rethrows -> [Row] {
        isSelected(what) ? [try measure(what)] : []
    }

    func isSelected(_ what: String) -> Bool {
        options.only.allSatisfy { Array(what.utf8).firstPosition(of: $0) != nil }
    }

    /// One request as often as there are numbers, over fresh connections; all must succeed.
    @discardableResult
    func sendAll(
        _ request: RequestTemplate, _ numbers: Numbers, to server: Server
    ) throws -> Outcome {
        let generator = try Generator(server, connections: options.connections, numbers)
        let outcome = try generator.closedLoop(request, until: .requests(numbers.count))
        guard outcome.answers == numbers.count else {
            throw BenchError("\(outcome.answers) answers to \(numbers.count) requests")
        }
        return outcome
    }

    /// Throws unless the node lists exactly so many instances of app `number` of the fleet.
    func verify(_ fleet: Fleet, number: Int = 0, holds count: Int, in node: Server) throws {
        let control = Control(port: node.port)
        let target = "/discovery/fetch?appid=\(fleet.appName(number))&env=dev&status=1&zone=sh001"
        let reply = try control.succeed(SDK.get(target))
        let found = reply.body.occurrences(of: "\"hostname\":")
        guard found == count else {
            throw BenchError("\(fleet.appName(number)) holds \(found) instances, not \(count)")
        }
    }

    /// Renews leases that a scenario would outlive.
    func keep(_ node: Server, _ fleet: Fleet, count: Int) throws {
        try sendAll(fleet.renew, Numbers(count: count), to: node)
    }

    /// Registers the first `count` instances of the fleet and checks that its first app has them.
    /// The store's work for them does not reach into the measurement.
    func fill(_ node: Server, _ fleet: Fleet, count: Int) throws {
        try sendAll(fleet.register(), Numbers(count: count), to: node)
        try verify(fleet, holds: min(count, fleet.perApp), in: node)
        try node.waitUntilStored()
    }
}
