/// Scenarios in which one request is sent over and over: renew, fetch, fetchs, polls with news.
extension Bench {
    /// Instances in apps of 20.
    static let usual = Fleet(app: "usual", host: "host", perApp: 20)
    /// The share of its time that the handicapped baseline wastes.
    private static let handicapPercent = 2

    /// Renewals of all instances in scattered order, as the Go SDK sends them.
    func renew() throws -> [Row] {
        let (request, goal) = (Self.usual.renew, goal(evhttp: 1, direct: 1.3))
        let rows = try [options.instances, 10 * options.instances].flatMap { count in
            try selected("renew, \(count) instances, against the baseline") {
                try compareWithBaseline(request, count: count, latency: count == options.instances)
                    .row($0, ("node", "baseline"), atLeast: goal)
            }
        }
        return try rows + selected("renew, against nginx `return 200`", compareWithNginx)
    }

    static func withoutNginx(_ what: String) -> Row {
        Row(what: what, reach: "-", measured: "nginx is not installed", verdict: .notMeasured)
    }

    private func compareWithNginx(_ what: String) throws -> Row {
        guard Launcher.hasNginx else { return Self.withoutNginx(what) }
        let comparison = try compare(
            Self.usual.renew, count: options.instances, with: launcher.nginx)
        return options.engine == .direct
            ? comparison.row(what, ("node", "nginx"), atLeast: 1)
            : comparison.row(what, ("node", "nginx"), reach: "-")
    }

    /// Reads of one app of 20 instances.
    func fetch() throws -> [Row] {
        let fleet = Self.usual
        let requests = [
            ("fetch", fleet.fetch), ("fetchs", fleet.fetchs),
            ("polls with news", fleet.polls(since: 0)),
        ]
        return try requests.flatMap { name, request in
            try selected("\(name), \(fleet.perApp) instances, against the baseline") {
                try compareWithBaseline(request, count: fleet.perApp, latency: true)
                    .row($0, ("node", "baseline"), atLeast: goal(evhttp: 1, direct: 1.25))
            }
        }
    }

    /// This build against another one: what a change has cost or brought.
    func versus() throws -> [Row] {
        if options.other.isEmpty { throw BenchError("versus needs --other PATH") }
        let other = otherLauncher
        let fleet = Self.usual
        let loads: [(String, (Server) throws -> Side)] = [
            ("renew", { try side($0, fleet.renew) }), ("fetch", { try side($0, fleet.fetch) }),
            ("polls with news", { try side($0, fleet.polls(since: 0)) }),
            ("register", { try registering(at: $0, fleet, holds: fleet.perApp) }),
        ]
        return try loads.flatMap { name, load in
            try selected("\(name), against the other build") {
                // Another release may have other fields, or compress otherwise.
                try compare(sameBytes: false) {
                    try (load(filled(launcher.node())), load(filled(other.node())))
                }.row($0, ("node", "other"), atLeast: 1)
            }
        }
    }

    /// Whether the method finds no difference where none is, and a small one where it is known.
    func precision() throws -> [Row] {
        let request = Self.usual.renew
        let handicapped = 1 - Double(Self.handicapPercent) / 100
        func row(_ what: String, _ comparison: Comparison, truth: Double, not other: Double) -> Row
        {
            var row = comparison.row(
                what, ("one", "the other"),
                reach: "within 0.01 of \(decimal(truth)), and surely not \(decimal(other))")
            let ratio = comparison.ratio
            let isSeen = abs(ratio.value - truth) <= 0.01 && !ratio.interval.contains(other)
            row.verdict = isSeen ? .reached : .missed
            return row
        }
        func renewals() throws -> Side { try side(filled(launcher.node()), request) }
        func baseline(wasting percent: Int) throws -> Side {
            try side(launcher.baseline(body: Array("{\"code\":0,}".utf8), waste: percent), request)
        }
        return try selected("renew, the node against a copy of itself") {
            row($0, try compare { try (renewals(), renewals()) }, truth: 1, not: handicapped)
        }
            + selected("a baseline that wastes \(Self.handicapPercent) %, against a plain one") {
                let comparison = try compare {
                    try (baseline(wasting: Self.handicapPercent), baseline(wasting: 0))
                }
                return row($0, comparison, truth: handicapped, not: 1)
            }
    }

    /// The node with the usual instances.
    func filled(_ node: Server) throws -> Server {
        try fill(node, Self.usual, count: options.instances)
        return node
    }

    /// The request for each of the usual instances, in scattered order.
    func side(_ server: Server, _ request: RequestTemplate) throws -> Side {
        try side(server, request, Numbers(count: options.instances, stride: Numbers.scattered))
    }

    private func compareWithBaseline(
        _ request: RequestTemplate, count: Int, latency: Bool
    ) throws -> Comparison {
        try compare(request, count: count, latency: latency) { try launcher.baseline(body: $0) }
    }

    /// A node with `count` instances against a yardstick that answers the bytes of the node.
    private func compare(
        _ request: RequestTemplate, count: Int, latency: Bool = false,
        with yardstick: (_ body: [UInt8]) throws -> Server
    ) throws -> Comparison {
        let numbers = Numbers(count: count, stride: Numbers.scattered)
        return try compare(latency: latency) {
            let node = try launcher.node()
            try fill(node, Self.usual, count: count)
            let body = try Control(port: node.port).succeed(request).body
            return try (side(node, request, numbers), side(yardstick(body), request, numbers))
        }
    }
}
