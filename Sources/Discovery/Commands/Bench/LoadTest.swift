internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// The phases of one run, in an env of its own.
final class LoadTest {
    private let plan: LoadPlan
    private let limits: VerdictLimits
    private let client: LoadClient
    private let fleet: ImitatedFleet
    private var report: BenchReport

    /// Above this share of its time, the generator delays requests by itself.
    private static let busyPercentMax = 90

    init(_ plan: LoadPlan, _ limits: VerdictLimits, zone: String, _ client: LoadClient) {
        (self.plan, self.limits, self.client) = (plan, limits, client)
        fleet = ImitatedFleet(plan, zone: zone, client)
        report = BenchReport(env: fleet.env, plan, nodes: client.registry.nodes)
    }

    func run() -> BenchReport {
        var failure: CommandFailure?
        do {
            var places = (0..<plan.instances).makeIterator()
            try client.runClosedLoop("registering in \(fleet.env)", window: plan.window) {
                guard let place = places.next() else { return false }
                fleet.register(place: place)
                return true
            }
            if plan.saturates { try saturate() } else { try imitate() }
            try sampleNodes(into: \.last)
            judgeNodes()
        } catch {
            failure = error
        }
        report.forbid(
            "errors that end the run", count: failure == nil ? 0 : 1, failure ?? .ended(0))
        fleet.stop()
        report.latencies = [("heartbeat", fleet.heartbeats), ("change", fleet.deliveries)]
            .filter { $0.1.count > 0 }
        return report
    }

    func deregister() {
        do {
            // A registration that is under way could otherwise arrive after its deregistration.
            try client.runClosedLoop("ending", window: 0) { false }
            try fleet.deregister()
        } catch {
            // The verdict stands, so only a second signal ends the clean-up.
            guard case .ended = error else { return deregister() }
        }
        if fleet.registeredCount == 0 { return }
        let left = many(fleet.registeredCount, "instance")
        CommandOutput.note("warning: \(left) may stay in \(fleet.env) until their eviction")
    }

    /// Asks while the consumers are connected, so that their memory and files count.
    private func sampleNodes(into sample: WritableKeyPath<TestedNode, TestedNode.Sample?>)
        throws(CommandFailure)
    {
        var awaitedCount = report.nodes.count
        for index in report.nodes.indices {
            client.send(client.request(.status, [], at: index), isHeld: true) { [self] response in
                awaitedCount -= 1
                guard case .success(let body) = response,
                    let status = API.Status(JSONOutline(body, depth: 0).tree["data"])
                else { return }
                report.nodes[index][keyPath: sample] = .init(status: status, time: LoadClient.now)
            }
        }
        try client.run("asking the nodes for their figures") {
            awaitedCount > 0 ? $0 + .second : nil
        }
    }

    // MARK: At production's pace

    private func imitate() throws(CommandFailure) {
        var heartbeats = Pace(plan.instances, every: plan.renewal)
        var place = 0
        func renew(until time: Instant) {
            while client.pendingCount < plan.window, let (_, due) = heartbeats.take(before: time) {
                fleet.renew(place: place, due: due)
                place = (place + 1) % plan.instances
            }
        }
        try connect(plan.consumers) { renew(until: $0) }
        try sampleNodes(into: \.first)

        heartbeats = Pace(plan.instances, every: plan.renewal)
        // A replacement is two changes.
        var changes = Pace(2 * plan.changesPerSecond, every: .second)
        let end = heartbeats.start + plan.duration
        fleet.beginMeasuring()
        client.beginMeasuring()
        let patience = max(limits.changeMax.span, limits.heartbeatMax.span) + .millisecond
        try client.run(
            "\(max(0, (end - LoadClient.now) / TimeSpan.second)) s left: "
                + "\(fleet.heartbeats.count) heartbeats, \(fleet.pollCount) polls"
        ) { now in
            let time = min(now, end)
            while client.pendingCount < plan.window, let (number, due) = changes.take(before: time)
            {
                // The two changes go to different apps, or a node would hold back the second.
                let app = number / 2 + (number.isMultiple(of: 2) ? 17 : 0)
                fleet.change(app: app % fleet.watchedCount, due: due)
            }
            renew(until: time)
            let isSettled = now >= end && client.pendingCount == 0 && fleet.owedCount == 0
            if isSettled || now > end + patience { return nil }
            let isFree = now < end && client.pendingCount < plan.window
            return isFree ? min(heartbeats.due, changes.due) : now + .second
        }
        report.busyPercent = client.busyPercent
        // A backlog lengthens the run, and so lowers its rates.
        let length = max(end, fleet.lastHeartbeat) - heartbeats.start
        report.add("heartbeats", Int(fleet.heartbeats.count), in: length)
        report.add("polls", fleet.pollCount, in: length)
        report.add("replacements", changes.takenCount / 2, in: length)
        let unanswered = "\(many(client.pendingCount, "request")) had no response at the end"
        let (late, behind) = (
            finding(unanswered, after: patience), finding(fleet.laggards, after: patience)
        )
        report.forbid("requests without a response", count: client.pendingCount, late)
        report.forbid("changes that a consumer lacks", count: fleet.owedCount, behind)
        judge("heartbeat", fleet.heartbeats, p99: limits.heartbeatP99, max: limits.heartbeatMax)
        judge("change", fleet.deliveries, p99: limits.changeP99, max: limits.changeMax)
    }

    /// Returns when every consumer has a whole list. Consumers start a few at a time, because a
    /// burst of connections would overflow a node's accept queue.
    private func connect(_ count: Int, meanwhile: (Instant) -> Void = { _ in })
        throws(CommandFailure)
    {
        var (readyCount, lastProgress) = (0, LoadClient.now)
        try client.run("connecting: \(readyCount) of \(count) consumers") { now in
            meanwhile(now)
            if fleet.consumerCount - fleet.owedCount > readyCount {
                (readyCount, lastProgress) = (fleet.consumerCount - fleet.owedCount, now)
            }
            while fleet.consumerCount < count, fleet.owedCount < 64 { fleet.addConsumer() }
            return fleet.owedCount > 0 && now < lastProgress + limits.changeMax.span
                ? now + .second : nil
        }
        if fleet.owedCount > 0 { throw finding(fleet.laggards, after: limits.changeMax.span) }
    }

    // MARK: In saturation

    private func saturate() throws(CommandFailure) {
        // Reads need the instances at every node.
        try connect(client.registry.nodes.count)
        try sampleNodes(into: \.first)
        for (name, route) in [("heartbeats", Route.renew), ("fetches", .fetch), ("polls", .polls)] {
            let requests = fleet.requests(route)
            var count = 0
            let start = LoadClient.now
            try client.runClosedLoop("\(name): \(count)", window: plan.window) {
                if LoadClient.now > start + plan.duration { return false }
                fleet.send(requests[count % requests.count])
                count += 1
                return true
            }
            report.add(name, count, in: LoadClient.now - start)
            report.busyPercent = max(report.busyPercent, client.busyPercent)
            let limited = CommandFailure.inconclusive(
                "the generator was the limit, so the nodes can serve more \(name)")
            report.criteria.append(
                .init(
                    name: "generator's load in \(name)", measured: "\(client.busyPercent) %",
                    limit: "\(Self.busyPercentMax) %",
                    finding: client.busyPercent > Self.busyPercentMax ? limited : nil))
        }
        try connect(plan.consumers)
        client.beginMeasuring()
        var times: [TimeSpan] = []
        for _ in 0..<3 {
            // No response says that a poll is held, so the polls get time to arrive.
            let due = LoadClient.now + .second
            try client.run("waking the polls") { $0 < due ? due : nil }
            fleet.change(app: 0, due: due)
            let end = due + limits.changeMax.span
            try client.run("waking the polls") { fleet.owedCount > 0 && $0 < end ? end : nil }
            if fleet.owedCount > 0 { throw finding(fleet.laggards, after: limits.changeMax.span) }
            times.append(LoadClient.now - due)
        }
        report.wake = (fleet.consumerCount, times.sorted()[1])
    }

    // MARK: The verdict

    private func judge(
        _ name: String, _ times: BenchHistogram, p99: TimeArgument, max: TimeArgument
    ) {
        for (figure, permille, limit) in [("p99", UInt64(990), p99), ("max", 1_000, max)] {
            let time = times[permille]
            let flag = "--\(name)-\(figure) \(limit.defaultValueDescription)"
            let text = "the \(name) \(figure) of \(time.shown) is above \(flag)"
            report.criteria.append(
                .init(
                    name: "\(BenchReport.titles[name] ?? name), \(figure)", measured: time.shown,
                    limit: limit.defaultValueDescription,
                    finding: time > limit.span ? finding(text, after: time, limit: limit.span) : nil
                ))
        }
    }

    private func judgeNodes() {
        let problems = report.nodes.flatMap { node in
            node.ownCriticalProblems.map { "\(node.address): \($0.text)" }
        }
        report.forbid(
            "critical problems within the tested nodes", count: problems.count,
            .negative(Message.shown(problems.joined(separator: "; "))))
    }

    /// Blames the nodes only if the generator cannot have caused the excess: a stall of its own may
    /// delay both a request and the reading of its response.
    private func finding(_ text: String, after time: TimeSpan, limit: TimeSpan? = nil)
        -> CommandFailure
    {
        let (stall, limit) = (2 * client.longestStall, limit ?? time)
        guard client.busyPercent > Self.busyPercentMax || stall > max(limit, time - limit) else {
            return .negative(text)
        }
        return .inconclusive(
            "\(text), but the generator was the limit: it was \(client.busyPercent) % busy, "
                + "and up to \(client.longestStall.shown) late")
    }
}
