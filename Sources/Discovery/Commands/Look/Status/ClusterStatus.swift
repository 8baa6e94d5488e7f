internal import DiscoveryWire

/// What all nodes of a cluster say of themselves. They are asked side by side, so dead nodes cost
/// one time-out together.
struct ClusterStatus {
    /// `registeredCount`: nil if the node does not say.
    private typealias Report = Result<(status: API.Status, registeredCount: Int?), CommandFailure>

    static let seconds = 3
    private static let nodesAtOnce = 128

    /// The registered nodes, and then those that only their peers know.
    private(set) var nodes: [ClusterNode]
    let registeredCount: Int
    private(set) var problems: [API.Problem] = []
    /// The most problems that a node has left out of its list.
    private(set) var omittedCount = 0
    /// Whether a problem that forbids a restart may be among the omitted ones.
    private(set) var mayOmitObstacle = false
    /// Whether a node has shown only the apps that the token may read.
    private(set) var isLimited = false

    /// `count`: how many nodes there should be.
    init(at registry: RegistryConnection, count: Int?) throws(CommandFailure) {
        do {
            nodes = try ClusterNode.allInAnyEnv(at: registry)
        } catch {
            guard let (node, waiting) = Self.waitingNode(at: registry) else { throw error }
            (nodes, registeredCount) = ([node], 0)
            problems = waiting.map { $0.seen(by: node.name) }
            return
        }
        registeredCount = nodes.count
        if nodes.isEmpty { throw .negative("no nodes are known") }
        for (index, report) in Self.ask(nodes, at: registry).enumerated() {
            take(report, of: index)
        }
        if let count, registeredCount < count {
            let cause = "\(registeredCount) of \(count) nodes are registered"
            problems.append(
                ClusterProblem.of(.nodesMissing, "registry", cause, remedy: "start the others"))
        }
        dropEffectsOfUnreachableNodes()
        problems = API.Problem.joined(problems, among: registeredCount)
    }

    /// The command cannot reach such a node either, and the nodes then know different peers.
    private mutating func dropEffectsOfUnreachableNodes() {
        let kind = Problem.Kind.peerUnreachable.rawValue
        let lost = Set(problems.filter { $0.kind == kind }.map(\.subject))
        func isEffect(_ problem: API.Problem) -> Bool {
            switch ClusterProblem.Kind(rawValue: problem.kind) {
            case .noResponse: lost.contains(problem.subject)
            case .membersDiffer: !lost.isEmpty
            default: false
            }
        }
        guard problems.contains(where: isEffect) else { return }
        problems.removeAll(where: isEffect)
        for index in problems.indices where problems[index].kind == kind {
            problems[index].blocksRestart = true
        }
    }

    private mutating func take(_ report: Report, of index: Int) {
        let node = nodes[index]
        switch report {
        case .failure(let failure):
            let cause = "\(node.title) does not answer this command (\(failure))"
            let remedy = "check the node and the way to it"
            problems.append(ClusterProblem.of(.noResponse, node.title, cause, remedy: remedy))
        case .success(let (status, known)):
            if let other = status.nodes.first?.name, other != node.name {
                let cause = "\(other) responds at the address of \(node.name)"
                let remedy = "name the nodes themselves in --server, and no proxy"
                return problems.append(
                    ClusterProblem.of(.noResponse, node.title, cause, remedy: remedy))
            }
            nodes[index].responds = true
            problems += status.problems.map { $0.seen(by: node.name) }
            omittedCount = max(omittedCount, status.moreProblems)
            if status.moreBlocking ?? 0 > 0 { mayOmitObstacle = true }
            if status.isLimited { isLimited = true }
            for peer in status.nodes.dropFirst() { take(peer) }
            guard let known, known != registeredCount else { return }
            let cause = "\(node.title) knows \(known) nodes instead of \(registeredCount)"
            problems.append(
                ClusterProblem.of(.membersDiffer, node.title, cause, remedy: "wait for it"))
        }
    }

    private mutating func take(_ peer: API.Member) {
        if let index = nodes.firstIndex(where: { $0.advertised == peer.address }) {
            let lag = max(nodes[index].lagMilliseconds, peer.lagMilliseconds ?? 0)
            return nodes[index].lagMilliseconds = lag
        }
        // The seed of a bilibili zone may be a load balancer.
        if peer.isBilibili, peer.isReachable { return }
        let node = ClusterNode(
            name: peer.name ?? "", zone: peer.zone, version: peer.version, advertised: peer.address,
            open: peer.openAddress)
        nodes.append(node)
        guard peer.isReachable else { return }
        let cause = "\(node.title) was not asked, because it is not registered"
        let remedy = "wait for it, or give each node its own env.host"
        problems.append(ClusterProblem.of(.noResponse, node.title, cause, remedy: remedy))
    }

    /// A node that waits with an old store lists no nodes, but tells its own problems.
    private static func waitingNode(at registry: RegistryConnection)
        -> (ClusterNode, [API.Problem])?
    {
        do {
            let response = try registry.ask(.status, seconds: seconds)
            let status: API.Status = try response.data()
            guard let own = status.nodes.first,
                status.problems.contains(where: { $0.kind == Problem.Kind.storeWaiting.rawValue })
            else { return nil }
            let node = ClusterNode(
                name: own.name ?? "", zone: own.zone, version: own.version, advertised: own.address,
                open: own.openAddress, address: response.node, responds: true)
            return (node, status.problems)
        } catch {
            return nil
        }
    }

    private static func ask(_ nodes: [ClusterNode], at registry: RegistryConnection) -> [Report] {
        sideBySide(Array(nodes.indices), threadsMax: nodesAtOnce) { index in
            Report { () throws(CommandFailure) in try ask(nodes[index], among: nodes, at: registry)
            }
        }.done.sorted { $0.0 < $1.0 }.map(\.1)
    }

    private static func ask(
        _ node: ClusterNode, among all: [ClusterNode], at any: RegistryConnection
    )
        throws(CommandFailure) -> (status: API.Status, registeredCount: Int?)
    {
        guard let address = node.address else {
            throw .inconclusive(
                "it has no address with the scheme of --server, so it was not asked")
        }
        let registry = try any.at(address)
        let count = try ClusterNode.all(at: registry, seconds: seconds)?.count
        if let response = try registry.askIfServed(.status, seconds: seconds) {
            return (try response.data(), count)
        }
        guard node.isBilibili else {
            throw .inconclusive("it has no route \(Route.status.name), so its release is too old")
        }
        var status = API.Status()
        status.problems = try BilibiliNode(node: node, registry: registry).problems(among: all)
            .map(API.Problem.init)
        return (status, count)
    }
}
