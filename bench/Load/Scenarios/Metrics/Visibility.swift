extension Bench {
    /// The page of metrics for many apps, and floods of names that the node might remember.
    func visibility() throws -> [Row] {
        let apps = options.smoke ? 50 : 10_000
        return try scrape(apps: apps, within: 100) + scrape(apps: 10 * apps, within: 1_000)
            + inventedNames(count: options.smoke ? 100 : 200_000)
    }

    /// Each app has two instances, and as many apps as the quota of one address allows have a
    /// consumer.
    private func scrape(apps: Int, within milliseconds: Int) throws -> [Row] {
        let node = try launcher.node(
            settings: "[metrics]\napps_max = \(apps)")
        let fleet = Fleet(app: "shown", host: "host", perApp: 2)
        try fill(node, fleet, count: 2 * apps)
        let read = SDK.get("/discovery/fetch?env=dev&appid=bench.shown.{N}&status=1")
        try sendAll(read, Numbers(count: apps), to: node)
        let (admin, client, page) = (
            try node.admin, Control(port: node.port), SDK.get("/metrics/apps")
        )
        try admin.connect()
        var (times, worst, bytes): ([Double], [Double], Int) = ([], [], 0)
        for _ in 0..<options.rounds {
            var start = now()
            try admin.send(page)
            bytes = try admin.receive().body.count
            let time = now() - start
            guard bytes > 100 * apps else { throw BenchError("the page lacks apps") }
            var (longest, renewals) = (Int64(0), 0)
            start = now()
            try admin.send(page)
            while now() - start < 2 * time {
                let sent = now()
                _ = try client.succeed(fleet.renew, renewals % apps)
                (renewals, longest) = (renewals + 1, max(longest, now() - sent))
            }
            _ = try admin.receive()
            times.append(Double(time))
            worst.append(Double(longest))
        }
        try node.stop()
        return [
            ("/metrics/apps for \(apps) apps, \(bytes / 1_000) KB", times, milliseconds),
            ("worst renewal meanwhile", worst, milliseconds / 10),
        ].map { what, values, milliseconds in
            Row(
                what: what, reach: "<= \(milliseconds) ms",
                measured:
                    "median \(duration(median(values))), at most \(duration(values.max() ?? 0))",
                verdict: median(values) <= Double(milliseconds) * 1e6 ? .reached : .missed)
        }
    }

    /// The first flood fills the quotas and the ring of events. The second must take no memory.
    private func inventedNames(count: Int) throws -> [Row] {
        let node = try launcher.node(
            settings: "[registry]\ntombstones_max = 1000\nlease_seconds = 3600")
        let real = Fleet(app: "real", host: "host", perApp: 1)
        try fill(node, real, count: 1)
        var sizes: [Int] = []
        for round in 0..<2 {
            for part in 0..<10 {
                let name = "invented.\(round).\(part).{N}"
                let key = "zone=sh001&env=dev&appid=\(name)&hostname=h"
                for request in [
                    SDK.post(
                        "/discovery/register", form: key + "&status=1&addrs=http://10.0.0.1:80"),
                    SDK.post("/discovery/cancel", form: key),
                    SDK.get("/discovery/fetchs?env=dev&appid=\(name).unknown&status=1"),
                    SDK.get("/discovery/poll?env=dev&appid=\(real.appName(0))&hostname=\(name)"),
                ] {
                    try sendAll(request, Numbers(count: count / 10), to: node)
                }
            }
            sizes.append(try node.peakResidentBytes())
        }
        try node.stop()
        return [
            Row(
                what: "memory after \(count) invented apps and callers, and after twice as many",
                reach: "<= 10 % more",
                measured: sizes.map { "\($0 / 1_000_000) MB" }.joined(separator: ", "),
                verdict: sizes[1] <= sizes[0] * 11 / 10 ? .reached : .missed)
        ]
    }
}
