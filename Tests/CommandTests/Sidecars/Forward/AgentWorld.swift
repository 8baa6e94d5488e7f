import DiscoveryCore
import DiscoveryHTTP
import DiscoveryPlatform
import DiscoveryWire
import TestSupport

@testable import DiscoveryCommands

/// An `Agent` between clients and two given nodes, with a clock and a disk.
final class AgentWorld {
    enum NodeState: Equatable {
        case up, killed, frozen
        /// Responds with 503 or -500.
        case unable
        case slow(TimeSpan)
        /// A proxy without its node, which gives every request this status.
        case proxy(Int)
        /// States nothing about its responses.
        case bilibili
        /// Waits with an old store.
        case waiting
    }

    /// A client's request.
    final class Exchange {
        var response: AgentResponse?
        var text: String { String(decoding: response?.plainBytes ?? [], as: UTF8.self) }
        var age: String? { response?.headers["Age"] }
    }

    /// The third node is known only from `infra.discovery`.
    static let addresses = (1...3).map { ServerAddress(host: "10.0.0.\($0)", port: 7171) }

    var agent = Agent(nodes: LearntNodes(given: Array(addresses.prefix(2)), zone: nil))
    var states = [NodeState.up, .up, .killed]
    var clusters = Array(repeating: ClusterIdentity(env: "dev", name: ""), count: 3)
    var dependsOnCaller = false
    var honoursAge = true
    /// In milliseconds.
    var clockErrors: [Int64] = [0, 0, 0]
    /// Whether a proxy in between still delivers the writes that the agent has given up.
    var deliversLate = false
    /// The ports of this machine that accept connections.
    var openPorts: Set<UInt16> = []
    /// Carries a request out at a node; nil holds it.
    var registry: (AgentRequest) -> AgentResponse? = { _ in AgentResponse() }
    var isDiskFull = false
    private(set) var now = Instant(0)
    private(set) var disk: [Int: StateFile] = [:]
    private(set) var syncCount = 0
    private(set) var log: [String] = []
    /// What the nodes have carried out, without the probes.
    private(set) var served: [AgentRequest] = []
    private(set) var calls: [Int: (request: AgentRequest, node: Int, sent: Instant)] = [:]
    /// The nodes that have been sent the token.
    private(set) var trusted: Set<Int> = []
    private var abandoned: [(request: AgentRequest, node: Int)] = []
    private var timeouts: [Int: TimeSpan] = [:]
    private var signs: [Int: Instant] = [:]
    private var waiting: [Int: Exchange] = [:]

    init() { wait(100 * TimeSpan.millisecond) }

    func setAll(_ state: NodeState) { (states[0], states[1]) = (state, state) }

    @discardableResult
    func send(_ request: AgentRequest) -> Exchange {
        var (request, exchange) = (request, Exchange())
        request.host = "127.0.0.1:7171"
        step { waiting[agent.receive(request, in: &$0)] = exchange }
        serve()
        return exchange
    }

    @discardableResult
    func get(_ target: String, _ headers: Headers = [:]) -> Exchange {
        send(AgentRequest(.get, target, headers: headers))
    }

    @discardableResult
    func put(_ path: String, _ body: String = "", _ headers: Headers = [:]) -> Exchange {
        send(AgentRequest(.put, "/v1/agent/" + path, headers: headers, body: Array(body.utf8)))
    }

    @discardableResult
    func native(
        _ route: Route, _ host: String, _ more: String = "", port: Int = 80, headers: Headers = [:]
    )
        -> Exchange
    {
        let form =
            "env=dev&zone=z&appid=a&hostname=\(host)&status=1&addrs=http://10.0.0.9:\(port)" + more
        return send(AgentRequest(.post, route.path, headers: headers, body: Array(form.utf8)))
    }

    func leave(_ exchange: Exchange) {
        guard let id = waiting.first(where: { $0.value === exchange })?.key else { return }
        waiting[id] = nil
        step { agent.noteClientLeft(id, in: &$0) }
    }

    func wait(_ time: TimeSpan) {
        let end = now + time
        while now < end {
            now = now + 100 * TimeSpan.millisecond
            step { agent.tick(in: &$0) }
            serve()
        }
    }

    func wait(seconds: Int) { wait(seconds * TimeSpan.second) }

    /// The process is killed, and starts with its saved writes and these lists.
    func restart(with lists: [ListKey: RememberedList] = [:], given: Range<Int> = 0..<2) {
        let nodes = LearntNodes(given: Array(Self.addresses[given]), zone: nil)
        (agent, calls, waiting) = (Agent(nodes: nodes), [:], [:])
        for (id, saved) in disk.sorted(by: { $0.key < $1.key }) {
            guard let file = StateFile(saved.bytes), let request = file.request else { continue }
            _ = agent.restore(
                request, id: id, home: file.home, lastSign: signs[id] ?? now,
                acknowledged: file.acknowledged.map { Instant($0.nanoseconds) })
        }
        for (key, list) in lists { agent.lists.restore(list, for: key, at: now) }
        log.append("restart")
    }

    private func step(_ input: (inout AgentStep) -> Void) {
        var step = AgentStep(now: now) { [unowned self] due in
            if isDiskFull { return "the disk is full" }
            let moment = Moment(wall: WallTime(now.nanoseconds), monotonic: now)
            (disk[due.id], signs[due.id]) = (StateFile(due, at: moment), now)
            syncCount += 1
            return nil
        }
        input(&step)
        var probed: [DueWrite] = []
        for action in step.actions {
            switch action {
            case .call(let id, let request, let attempt):
                let node = Self.addresses.firstIndex(of: attempt.node) ?? 0
                (calls[id], timeouts[id]) = ((request, node, now), attempt.stall ?? attempt.timeout)
                if attempt.sendsToken { trusted.insert(node) }
            case .cancel(let id): abandon(id)
            case .respond(let id, let response):
                waiting.removeValue(forKey: id)?.response = response
            case .probePort(let due): probed.append(due)
            case .touch(let id): signs[id] = now
            case .erase(let id): disk[id] = nil
            case .log(let line): log.append(line)
            }
        }
        for due in probed {
            let isOpen = openPorts.contains(due.write.place?.port ?? 0)
            self.step { agent.notePort(of: due, isOpen: isOpen, in: &$0) }
        }
    }

    private func abandon(_ id: Int) {
        guard let (request, node, _) = calls.removeValue(forKey: id), deliversLate,
            case .write = request.kind
        else { return }
        abandoned.append((request, node))
    }

    private func clock(of node: Int) -> Int64 { now.nanoseconds / 1_000_000 + clockErrors[node] }

    private func isLate(_ request: AgentRequest, at node: Int) -> Bool {
        request.headers[NodeStatement.deadlineHeader].flatMap { Int64($0) } ?? .max
            < clock(of: node)
    }

    private func serve() {
        while calls.keys.sorted().contains(where: serve) {}
        for (request, node) in abandoned where states[node] == .up && !isLate(request, at: node) {
            served.append(request)
        }
        abandoned.removeAll { states[$0.node] == .up }
    }

    /// Returns whether the call has ended.
    private func serve(_ id: Int) -> Bool {
        guard let (request, node, sent) = calls[id] else { return false }
        var response: AgentResponse?
        let refusal = request.route == nil ? AgentResponse(status: 503) : .native(-500)
        switch states[node] {
        case .killed: break
        case .frozen:
            if now - sent < timeouts[id] ?? .zero { return false }
            abandon(id)
        case .slow(let delay) where now - sent < delay: return false
        case .proxy(let status): response = AgentResponse(status: status, body: SharedBody("proxy"))
        case .waiting: response = refusal
        case _ where request.target == LearntNodes.target: response = .nodes(Self.addresses)
        case .unable: response = refusal
        case .up where isLate(request, at: node): response = refusal
        case .up, .slow, .bilibili:
            response = registry(request)
            if response == nil, now - sent < timeouts[id] ?? .zero { return false }
            if response != nil { served.append(request) }
        }
        let statement = statement(of: node, lists: response?.statement?.lists ?? [])
        response?.statement = statement
        calls[id] = nil
        step { step in
            guard let response else { return agent.noteFailure("refused", of: id, in: &step) }
            agent.receive(response, to: id, in: &step)
        }
        return true
    }

    private func statement(of node: Int, lists: [NodeStatement.List]) -> NodeStatement? {
        if case .proxy = states[node] { return nil }
        var statement = NodeStatement(clusters[node], zone: "z")
        (statement.lists, statement.dependsOnCaller) = (lists, dependsOnCaller)
        (statement.clock, statement.isWaiting) = (clock(of: node), states[node] == .waiting)
        statement.honoursAge = honoursAge
        return states[node] == .bilibili ? nil : NodeStatement(text: statement.text)
    }
}

extension AgentResponse {
    func stating(_ lists: NodeStatement.List...) -> AgentResponse {
        var response = self
        response.statement = NodeStatement(ClusterIdentity(env: "", name: ""), zone: "")
        response.statement?.lists = lists
        return response
    }

    /// With the lower case of HAProxy.
    static func consul(index: Int64, _ body: String? = nil) -> AgentResponse {
        let headers: Headers = ["x-consul-index": "\(index)", "x-consul-lastcontact": "0"]
        return AgentResponse(headers: headers, body: SharedBody(body ?? #"[{"Index":\#(index)}]"#))
            .stating(.init(version: index, .filled))
    }

    static func app(_ latest: Int64, more: String = "") -> String {
        #"{"instances":{"z":[{"note":"}\""}]},\#(more)"latest_timestamp":\#(latest)}"#
    }

    static func polls(_ data: String) -> AgentResponse {
        AgentResponse(body: SharedBody(#"{"code":0,"data":{\#(data)},"error":{"-404":null}}"#))
    }

    static func nodes(_ addresses: [ServerAddress], zone: (Int) -> String = { _ in "z" })
        -> AgentResponse
    {
        let nodes = addresses.enumerated().map { index, address in
            JSONTree.record([
                "env": .text("dev"), "appid": .text("infra.discovery"), "zone": .text(zone(index)),
                "hostname": .text("n\(index)"), "status": .integer(1),
                "addrs": .texts(["http://\(address)/", "https://\(address.host):7443"]),
            ])
        }
        let app = JSONTree.record(["instances": .record(["z": .list(nodes)])])
        return .native(0, data: [SharedBody(app.json)])
    }

    var index: Int64? { headers["X-Consul-Index"].flatMap { Int64($0) } }
}

extension NodeStatement.List {
    static func app(_ name: String, _ version: Int64, _ content: Content = .filled) -> Self {
        Self(app: ArraySlice(name.utf8), version: version, content)
    }
}

extension AgentRequest {
    var consulIndex: Int64 { query["index"].flatMap { Int64($0) } ?? 0 }
}
