@testable import DiscoveryCore

/// Nodes that make checks, and the services that answer them. A service is named by its host.
final class CheckRig {
    struct Run {
        let node: String
        let host: String
        /// Monotonic.
        let time: Instant
    }

    let cluster = TestCluster()
    /// By host; the others answer 200. Nil from `answer`: the run stays under way.
    var results: [String: CheckRun.Result] = [:]
    var answer: ((_ node: String, CheckRun) -> CheckRun.Result?)?
    var runs: [Run] = []
    /// What a probe gets that states no `initial`. Most tests are about listed instances.
    var initial = " initial=passing"
    /// Whether the nodes probe ports, which answer as in `results`.
    var allowsProbes = false {
        didSet { for node in nodes { node.allowProbes() } }
    }

    private let zones: [String: [String]]
    private let change: (inout NodeSettings) -> Void

    /// `zones`: the addresses in each. The address "go" is a recorder that poses as a bilibili
    /// node.
    init(
        _ zones: [String: [String]] = ["sh001": ["d1"]],
        _ change: @escaping (inout NodeSettings) -> Void = { _ in }
    ) {
        (self.zones, self.change) = (zones, change)
        let addresses = zones.values.joined().sorted()
        if addresses.contains("go") { _ = cluster.record("go", isBilibili: true) }
        for address in addresses where address != "go" { start(address) }
        run(seconds: 5)
    }

    /// The rule objects to hosts that begin with "forbidden".
    func start(_ address: String, stored: Transaction? = nil) {
        let zone = zones.first { $0.value.contains(address) }?.key ?? ""
        let node = cluster.start(
            address, zone: zone, seeds: zones[zone] ?? [], zones: zones.filter { $0.key != zone },
            stored: stored, change)
        node.send { _, _ in
            .checksAllowed { check, _ in check.host.hasPrefix("forbidden") ? "checks.allow" : nil }
        }
        if allowsProbes { node.allowProbes() }
    }

    subscript(address: String) -> TestNode {
        guard let node = cluster.nodes[address] else { preconditionFailure("no such node") }
        return node
    }

    var nodes: [TestNode] { cluster.order.sorted().map { self[$0] } }

    /// Registers a permanent instance, unless `lease` says otherwise.
    @discardableResult
    func register(
        _ host: String, _ checks: String..., lease: String = "permanent", zone: String = "sh001",
        at address: String = "d1", more: [(String, String)] = [], from source: UInt64 = 7,
        address url: String? = nil, app: String = "a.b"
    ) -> Outcome? {
        let checks = checks.map {
            $0.contains("initial=") || $0.hasPrefix("ttl=") ? $0 : $0 + initial
        }
        let metadata =
            checks.enumerated().map { ("discovery.check.\($0)", $1) } + [("discovery.lease", lease)]
        var registration = Registration(
            key: key(host, app: app, zone: zone),
            content: content(addrs: [url ?? "http://\(host):80"], metadata: metadata + more),
            status: .up)
        registration.channel = Channel(id: 1, source: (0, source))
        let id = self[address].send { id, _ in .requested(id, .register(registration)) }
        cluster.settle()
        return self[address].take(id)
    }

    func run(seconds: Double, eachSecond: () -> Void = {}) {
        for step in 0..<Int(seconds * 10) {
            if step % 10 == 0 { eachSecond() }
            cluster.wait(100 * TimeSpan.millisecond)
            for address in cluster.order { answerChecks(of: address) }
            cluster.settle()
        }
    }

    private func answerChecks(of address: String) {
        let node = self[address]
        if allowsProbes {
            node.answerProbes { url in
                results.keys.contains { url == "http://\($0):80" } ? .unknown : .open
            }
        }
        for run in exchange(&node.checks, with: []) {
            runs.append(Run(node: address, host: run.check.host, time: cluster.now.monotonic))
            let result: CheckRun.Result? =
                if let answer { answer(address, run) } else {
                    results[run.check.host] ?? .status(200)
                }
            if let result { node.send { _, _ in .checked(run.id, result) } }
        }
    }

    /// Cuts every node of one group off from every node of the other.
    func split(_ some: [String], _ others: [String]) {
        for one in some { for other in others { cluster.cut(one, other) } }
    }

    /// Whether each node lists the instance as up, in the order of their addresses.
    func lists(_ host: String) -> [Bool] { nodes.map { $0.listed.contains(host) } }

    /// By node, in the order of their addresses.
    func states(_ host: String, zone: String = "sh001") -> [Health.State?] {
        nodes.map { $0.node.held(key(host, zone: zone))?.health }
    }

    func mark(_ host: String, at address: String = "d1") -> String? {
        let metadata = self[address].held(host)?.shown.unpacked.metadata
        return metadata?.first { $0.key.elementsEqual(Health.markKey.utf8) }
            .map { String(decoding: $0.value, as: UTF8.self) }
    }
}
