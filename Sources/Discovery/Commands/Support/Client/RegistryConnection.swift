internal import DiscoveryClientRules
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

typealias NameValuePairs = [(String, String)]

/// Sends the requests of a command to the nodes of a registry, one after the other until one
/// responds. The caller waits.
final class RegistryConnection: Sendable {
    let nodes: [ServerAddress]
    let deadline: Deadline
    private let client: BlockingHTTPClient
    private let isSidecar: Bool
    private let avoided = Mutex<[ServerAddress]>([])
    private let learnt: Mutex<LearntNodes>
    /// Enough for a response about some three million instances.
    private static let replyBytesMax = 1 << 30
    /// Beyond `Route.seconds`, so that `forward` can ask a second node.
    private static let graceSeconds = 5

    /// `isSidecar`: the command acts for a program, as `run` and `watch` do. Nodes then count its
    /// polls as a consumer's, `forward` stands in for the nodes in an outage, and the command
    /// learns further nodes.
    init(
        _ nodes: [ServerAddress], until deadline: Deadline = .none, isSidecar: Bool = false,
        over client: BlockingHTTPClient? = nil
    ) throws(CommandFailure) {
        (self.nodes, self.deadline, self.isSidecar) = (nodes, deadline, isSidecar)
        self.client = if let client { client } else { try BlockingHTTPClient(for: nodes) }
        learnt = Mutex(LearntNodes(given: nodes, zone: Environment["ZONE"]))
        if isSidecar { followNodes(after: 0) }
    }

    /// One node without failover, which costs no further event loop.
    func at(_ node: ServerAddress) throws(CommandFailure) -> RegistryConnection {
        try RegistryConnection([node], until: deadline, over: client)
    }

    /// Asks this node first from now on.
    func prefer(_ node: ServerAddress) { learnt.withLock { $0.choice.use(node) } }

    /// An avoided node is asked only if all nodes are avoided.
    func setAvoided(_ isAvoided: Bool, _ node: ServerAddress) {
        avoided.withLock { $0 = $0.filter { $0 != node } + (isAvoided ? [node] : []) }
        if isAvoided { moveOn(from: node) }
    }

    private func moveOn(from node: ServerAddress) {
        learnt.withLock { $0.choice.moveOn(from: node) }
    }

    /// `first`: the node in use and the given nodes. `spare`: the other learnt nodes.
    private var candidates: (first: [ServerAddress], spare: [ServerAddress]) {
        let (order, avoided) = (learnt.withLock(\.choice.order), avoided.withLock { $0 })
        let first = order.filter { $0 == order[0] || nodes.contains($0) }
        let others = first.filter { !avoided.contains($0) }
        return (others.isEmpty ? first : others, order.filter { !first.contains($0) })
    }

    /// Throws if no node responds, but never because of the code in a response. `seconds`: for each
    /// node, instead of the route's time. `hold`: milliseconds after which a poll is to end.
    func ask(_ route: Route, _ fields: NameValuePairs = [], seconds: Int? = nil, hold: Int? = nil)
        throws(CommandFailure) -> NodeResponse
    {
        try ask(route, seconds: seconds, hold: hold) { _ in fields }
    }

    /// With fields for each node, because timestamps are valid at one node only.
    /// `hasFallback`: a node that lacks the route ends the search, and stays in use.
    func ask(
        _ route: Route, seconds: Int? = nil, hold: Int?, hasFallback: Bool = false,
        fields: (ServerAddress) -> NameValuePairs
    )
        throws(CommandFailure) -> NodeResponse
    {
        var (failures, refusedByHTTP) = ([String](), [CommandFailure]())
        var refusal: NodeResponse?
        let ((first, spare), seconds) = (candidates, seconds ?? route.seconds + Self.graceSeconds)
        lazy var confirmed = ofCluster(spare)
        for (index, node) in (first + spare).enumerated() {
            let isAsked =
                index < first.count
                ? nodes.contains(node) || ofCluster([node]) == [node]
                : refusal == nil && confirmed.contains(node)
            guard isAsked else {
                moveOn(from: node)
                continue
            }
            do throws(CommandFailure) {
                let time = try deadline.share(
                    of: seconds, among: max(1, first.count - index), hold: hold ?? 0)
                let call = request(route, fields(node), at: node, milliseconds: time, hold: hold)
                let response = try NodeResponse(client.send(call), to: route, of: node)
                if response.code.isFinal {
                    if !nodes.contains(node) { prefer(node) }
                    return response
                }
                refusal = response
            } catch {
                if case .refused(let status, _) = error {
                    if status.isTooLarge || hasFallback && status == .noRoute { throw error }
                    // A proxy without a node behind it may refuse too, so the next node is asked.
                    refusedByHTTP.append(error)
                }
                failures.append("\(node): \(error)")
            }
            moveOn(from: node)
        }
        if let refusal { return refusal }
        if let first = refusedByHTTP.first, refusedByHTTP.count == failures.count { throw first }
        throw .inconclusive(failures.joined(separator: "\n"))
    }

    /// Nil if the node that responds lacks the route.
    func askIfServed(_ route: Route, _ fields: NameValuePairs = [], seconds: Int? = nil)
        throws(CommandFailure) -> NodeResponse?
    {
        do throws(CommandFailure) {
            return try ask(route, seconds: seconds, hold: nil, hasFallback: true) { _ in fields }
        } catch .refused(.noRoute, _) {
            return nil
        }
    }

    /// The listed instances of the apps in `fields`, whatever their status.
    func listing(_ fields: NameValuePairs) throws(CommandFailure) -> API.Listing {
        let response = try ask(.fetchs, fields + [("status", "3"), ("format", "liveness")])
        return response.code == .notFound
            ? API.Listing() : try response.decode(try response.checked().tree)
    }

    /// The addresses of the reachable bilibili nodes; none if the node does not tell.
    func bilibiliNodes() -> [String] {
        do {
            let peers = try ask(.status).data(API.Status.self).nodes
            return peers.filter { $0.isBilibili && $0.isReachable }.map(\.address)
        } catch {
            return []
        }
    }

    func request(
        _ route: Route, _ fields: NameValuePairs, at node: ServerAddress, milliseconds: Int,
        hold: Int?
    ) -> OutgoingCall {
        let form = FormText.join(fields)
        let query = route.isPost || form.isEmpty ? "" : "?\(form)"
        return client.request(
            route.isPost ? .post : .get, route.path + query, at: node, milliseconds: milliseconds,
            bytesMax: Self.replyBytesMax
        ) { call in
            if route.isPost {
                call.headers.append(("Content-Type", "application/x-www-form-urlencoded"))
                call.body = Array(form.utf8)
            }
            if isSidecar { call.headers.append((CommandAgent.sidecarHeader, "1")) }
            if !isSidecar || route != .polls {
                call.headers.append(("User-Agent", CommandAgent.name))
            }
            if let hold { call.headers.append(("x1-bmspy-timeout", "\(hold)")) }
        }
    }

    // MARK: Learnt nodes

    private func followNodes(after seconds: Int) {
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(seconds)) { [weak self] in
            self?.learnNodes()
            self?.followNodes(after: Int(LearntNodes.interval / TimeSpan.second))
        }
    }

    /// Also goes back to a given address as soon as one responds.
    private func learnNodes() {
        let order = candidates.first
        for node in order.filter(nodes.contains) + order.filter({ !nodes.contains($0) })
        where nodes.contains(node) || ofCluster([node]) == [node] {
            guard let (statement, body) = listNodes(at: node, sendsToken: true) else { continue }
            if nodes.contains(node), !nodes.contains(order[0]) { prefer(node) }
            return learnt.withLock { $0.learn(from: body, statement, at: node) }
        }
    }

    /// The cluster of the first given node that responds.
    func askForCluster() -> ClusterIdentity? {
        sideBySide(nodes, threadsMax: nodes.count) { [self] in listNodes(at: $0, sendsToken: false)
        }
        .done.compactMap { $0.1?.0.cluster }.first
    }

    /// Asked before each request, because a command may not notice that a node has gone.
    private func ofCluster(_ addresses: [ServerAddress]) -> [ServerAddress] {
        sideBySide(addresses, threadsMax: addresses.count) { [self] node in
            guard let (statement, _) = listNodes(at: node, sendsToken: false) else { return false }
            return learnt.withLock { $0.choice.admits(statement.cluster) }
        }.done.filter(\.1).map(\.0)
    }

    private func listNodes(at node: ServerAddress, sendsToken: Bool) -> (NodeStatement, [UInt8])? {
        let call = client.request(
            .get, LearntNodes.target, at: node, milliseconds: 1_500, bytesMax: 1 << 24
        ) { call in
            if !sendsToken { call.headers = [] }
            call.headers += [("\(NodeStatement.header)", "1"), ("User-Agent", CommandAgent.name)]
        }
        guard case .success(let reply) = client.send(call),
            let text = reply.header(NodeStatement.header)
        else { return nil }
        let statement = NodeStatement(text: text)
        return statement.isWaiting ? nil : (statement, reply.body)
    }

    // MARK: The admin port

    /// A page of text at the admin port of a node.
    func page(
        _ path: String, at address: ServerAddress, method: Method = .get
    ) throws(CommandFailure) -> String {
        let body = try download(path, at: address, method: method, seconds: 3, bytesMax: 1 << 26)
        return String(decoding: body, as: UTF8.self)
    }

    /// The body of a response at the admin port of a node.
    func download(
        _ path: String, at address: ServerAddress, method: Method = .get, seconds: Int,
        bytesMax: Int
    ) throws(CommandFailure) -> [UInt8] {
        let time = try deadline.share(of: seconds)
        let call = client.request(method, path, at: address, milliseconds: time, bytesMax: bytesMax)
        switch client.send(call) {
        case .failure(let failure):
            throw .inconclusive("\(address): \(failure.explanation(at: address))")
        case .success(let reply) where reply.status == 200: return reply.body
        case .success(let reply) where reply.status == 503:
            throw .inconclusive(
                "\(address): \(String(decoding: reply.body.prefix(200), as: UTF8.self))")
        case .success(let reply) where reply.status == 401:
            throw .refused(
                code: .unauthorized, message: "\(address) needs an operator's DISCOVERY_TOKEN")
        case .success(let reply) where reply.status == 422:
            throw .broken(String(decoding: reply.body, as: UTF8.self))
        case .success(let reply):
            throw .inconclusive(
                "\(address): answered with HTTP status \(reply.status); "
                    + "give the admin port of a node that serves \(path)")
        }
    }
}
