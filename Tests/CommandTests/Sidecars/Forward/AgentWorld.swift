import DiscoveryCore
import DiscoveryHTTP
import DiscoveryWire
import TestSupport

@testable import DiscoveryCommands

/// An `Agent` between clients and two nodes, with a clock and a disk.
final class AgentWorld {
    enum NodeState: Equatable {
        case up, killed, frozen
        /// Responds with 503 or -500.
        case unable
        case slow(TimeSpan)
    }

    /// A client's request.
    final class Exchange {
        var response: AgentResponse?
        var text: String { String(decoding: response?.body ?? [], as: UTF8.self) }
        var age: String? { response?.headers.first { $0.name == "Age" }?.value }
    }

    private static let names = ["n1", "n2"]

    var agent = Agent(nodes: names)
    var states = [NodeState.up, .up]
    /// Carries a request out at a node; nil holds it.
    var registry: (AgentRequest) -> AgentResponse? = { _ in AgentResponse() }
    var isDiskFull = false
    private(set) var now = Instant(0)
    private(set) var disk: [Int: AgentRequest] = [:]
    private(set) var log: [String] = []
    /// What the nodes have carried out, without the probes.
    private(set) var served: [AgentRequest] = []
    private(set) var calls: [Int: (request: AgentRequest, node: Int, sent: Instant)] = [:]
    private var waiting: [Int: Exchange] = [:]

    func setAll(_ state: NodeState) { states = [state, state] }

    @discardableResult
    func send(_ request: AgentRequest) -> Exchange {
        var (request, exchange) = (request, Exchange())
        request.host = "127.0.0.1:7171"
        step { waiting[agent.receive(request, in: &$0)] = exchange }
        serve()
        return exchange
    }

    @discardableResult
    func get(_ target: String, _ headers: AgentRequest.Pairs = []) -> Exchange {
        send(AgentRequest(.get, target, headers: headers))
    }

    @discardableResult
    func put(_ path: String, _ body: String = "", _ headers: AgentRequest.Pairs = []) -> Exchange {
        send(AgentRequest(.put, "/v1/agent/" + path, headers: headers, body: Array(body.utf8)))
    }

    @discardableResult
    func native(
        _ route: Route, _ host: String, _ more: String = "", headers: AgentRequest.Pairs = []
    )
        -> Exchange
    {
        let form =
            "env=dev&zone=z&appid=a&hostname=\(host)&status=1&addrs=http://10.0.0.1:80" + more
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
    func restart(with lists: [ListKey: RememberedList] = [:]) {
        (agent, calls, waiting) = (Agent(nodes: Self.names), [:], [:])
        for (id, request) in disk.sorted(by: { $0.key < $1.key }) {
            _ = agent.restore(request, id: id, arrived: now, at: now)
        }
        for (key, list) in lists { agent.lists.restore(list, for: key, at: now) }
        log.append("restart")
    }

    private func step(_ input: (inout AgentStep) -> Void) {
        var step = AgentStep(now: now) { [unowned self] due in
            if isDiskFull { return "the disk is full" }
            disk[due.id] = due.request
            return nil
        }
        input(&step)
        for action in step.actions {
            switch action {
            case .call(let id, let request, let node): calls[id] = (request, node, now)
            case .cancel(let id): calls[id] = nil
            case .respond(let id, let response):
                waiting.removeValue(forKey: id)?.response = response
            case .erase(let id): disk[id] = nil
            case .log(let line): log.append(line)
            }
        }
    }

    private func serve() { while calls.keys.sorted().contains(where: serve) {} }

    /// Returns whether the call has ended.
    private func serve(_ id: Int) -> Bool {
        guard let (request, node, sent) = calls[id] else { return false }
        var response: AgentResponse?
        switch states[node] {
        case .killed: break
        case .frozen: if now - sent < request.timeout { return false }
        case .slow(let delay) where now - sent < delay: return false
        case _ where request.route == .nodes: response = .native(0, data: Array("[]".utf8))
        case .unable: response = request.isNative ? .native(-500) : AgentResponse(status: 503)
        case .up, .slow:
            response = registry(request)
            if response == nil { return false }
            served.append(request)
        }
        calls[id] = nil
        step { step in
            guard let response else { return agent.noteFailure("refused", of: id, in: &step) }
            agent.receive(response, to: id, in: &step)
        }
        return true
    }
}

extension AgentResponse {
    /// Makes a list as long as one with an instance.
    static let padding = String(repeating: "x", count: 200)

    static func consul(index: Int64, _ body: String? = nil) -> AgentResponse {
        let body = body ?? #"[{"Index":\#(index),"Notes":"\#(padding)"}]"#
        return AgentResponse(headers: [("X-Consul-Index", "\(index)")], body: Array(body.utf8))
    }

    static func app(_ latest: Int64, more: String = "") -> String {
        #"{"instances":{"z":[{"note":"}\"\#(padding)"}]},\#(more)"latest_timestamp":\#(latest)}"#
    }

    static func polls(_ data: String, missing: String = "") -> AgentResponse {
        AgentResponse(
            body: Array(#"{"code":0,"data":{\#(data)},"error":{"-404":[\#(missing)]}}"#.utf8))
    }

    var index: Int64? { headers.first { $0.name == "X-Consul-Index" }.flatMap { Int64($0.value) } }
}
