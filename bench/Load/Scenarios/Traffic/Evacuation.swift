import Glibc

extension Bench {
    /// Each app has 20 instances in the zone that is evacuated, one in another, and one consumer.
    func evacuation() throws -> [Row] {
        let (node, count) = (try launcher.node(), options.smoke ? 100 : 100_000)
        let (apps, admin, client) = (count / 20, try node.admin, Control(port: node.port))
        let leaving = Fleet(app: "moving", host: "host", perApp: 20)
        let staying = Fleet(app: "moving", host: "refuge", perApp: 1, zone: "sh002")
        try fill(node, leaving, count: count)
        try sendAll(staying.register(), Numbers(count: apps), to: node)
        var (times, worst): ([Double], [Double]) = ([], [])
        for round in 0..<(options.smoke ? 2 : 10) {
            try keep(node, leaving, count: count)
            try keep(node, staying, count: apps)
            // A poll with a timestamp of the future waits for the next change.
            let polls = try Waiters(node, count: apps, staying.polls(since: 1 << 62)) {
                try Gauge.pollers(admin)
            }
            let (isEnd, order) = (round % 2 == 1, Control(port: node.port))
            try order.connect()
            let terms = isEnd ? "revoke=true" : "seconds=600&reason=bench"
            var (woken, renewals, longest) = (0, 0, Int64(0))
            let start = now()
            try order.send(SDK.post("/discovery/evacuate", form: "zone=sh001&\(terms)"))
            try Waiters.wait("all consumers to know of the order") {
                let sent = now()
                _ = try client.succeed(leaving.renew, renewals % count)
                (renewals, longest) = (renewals + 1, max(longest, now() - sent))
                _ = try polls.connections.receive(waitingMilliseconds: 0) { _, _ in woken += 1 }
                return try woken == apps
                    && Gauge.sum(of: "discovery_instances_evacuated", admin) == (isEnd ? 0 : count)
            }
            times.append(Double(now() - start))
            worst.append(Double(longest))
            _ = try order.receive()
            polls.connections.reset()
            try verify(leaving, number: apps - 1, holds: isEnd ? 20 : 0, in: node)
        }
        try node.stop()
        return [
            (
                "evacuating \(count) instances of \(apps) apps, or the end, until consumers know",
                times, 2_000
            ),
            ("worst renewal meanwhile", worst, 100),
        ].map { what, values, milliseconds in
            let most = values.max() ?? 0
            return Row(
                what: what, reach: "<= \(milliseconds) ms in each run",
                measured: "median \(duration(median(values))), at most \(duration(most))",
                verdict: most <= Double(milliseconds) * 1e6 ? .reached : .missed)
        }
    }
}
