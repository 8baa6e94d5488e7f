internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// The providers and consumers of a load test: their requests, and the checks of the responses.
final class ImitatedFleet {
    private struct Provider: Hashable {
        let app: Int
        let serial: Int
    }

    private struct Consumer {
        let app: Int
        let node: Int
        var timestamp: Int64 = 0
        /// The version of the consumer's list; -1 until it has had a whole list.
        var version = -1
        var poll: PendingCall?
    }

    private struct List {
        let app: Int
        let body: [UInt8]
        let serials: [Int]
        let timestamp: Int64
    }

    let env = AppKey.loadTestPrefix + String(UInt32.random(in: 0x1000_0000 ... .max), radix: 16)
    /// The first so many apps have the consumers and the changes.
    let watchedCount: Int
    private(set) var heartbeats = BenchHistogram()
    private(set) var lastHeartbeat = Instant.longAgo
    /// The times from a change to each of its consumers.
    private(set) var deliveries = BenchHistogram()
    private(set) var pollCount = 0
    /// The first lists and the changes that consumers still wait for.
    private(set) var owedCount = 0
    var consumerCount: Int { consumers.count }
    var registeredCount: Int { registered.count }

    private let plan: LoadPlan
    private let zone: String
    private let client: LoadClient
    private let nodeCount: Int
    private var apps: [ImitatedApp]
    private var consumers: [Consumer] = []
    /// The instances that a node may hold.
    private var registered: Set<Provider> = []
    /// By node. The consumers of a change get the same bytes, which are parsed only once.
    private var lastLists: [List?]
    private var isStopped = false

    init(_ plan: LoadPlan, zone: String, _ client: LoadClient) {
        (self.plan, self.zone, self.client) = (plan, zone, client)
        nodeCount = client.registry.nodes.count
        lastLists = Array(repeating: nil, count: nodeCount)
        apps = stride(from: plan.instances, to: 0, by: -ImitatedApp.sizeMax).map {
            ImitatedApp(size: min($0, ImitatedApp.sizeMax))
        }
        let spread = plan.consumers == 0 ? apps.count : min(apps.count, plan.consumers)
        watchedCount = plan.saturates ? 1 : spread
    }

    /// Forgets the figures of the preparation.
    func beginMeasuring() { (heartbeats, pollCount) = (BenchHistogram(), 0) }

    func stop() {
        isStopped = true
        for consumer in consumers { consumer.poll?.cancel() }
    }

    // MARK: Providers

    private func provider(at place: Int) -> Provider {
        let (app, place) = place.quotientAndRemainder(dividingBy: ImitatedApp.sizeMax)
        return Provider(app: app, serial: apps[app].serial(at: place))
    }

    /// A provider stays with one node, so its requests never overtake replication.
    private func node(of provider: Provider) -> Int { (provider.app + provider.serial) % nodeCount }

    private func fields(of app: Int) -> NameValuePairs { [("env", env), ("appid", "app-\(app)")] }

    private func fields(of provider: Provider) -> NameValuePairs {
        fields(of: provider.app) + [("zone", zone), ("hostname", "host-\(provider.serial)")]
    }

    func register(place: Int) { register(provider(at: place)) {} }

    private func register(_ provider: Provider, then next: @escaping () -> Void) {
        // Crash detection probes only IP addresses, and no name in .invalid resolves (RFC 6761).
        let content = [
            ("addrs", "http://host-\(provider.serial).app-\(provider.app).invalid:8080"),
            ("metadata", #"{"discovery.lease":"\#(plan.lease / TimeSpan.second)s"}"#),
            ("status", "1"),
        ]
        registered.insert(provider)
        client.send(
            client.request(.register, fields(of: provider) + content, at: node(of: provider))
        ) {
            [self] response throws(CommandFailure) in
            if case .failure(.refused) = response { registered.remove(provider) }
            _ = try response.get()
            next()
        }
    }

    func renew(place: Int, due: Instant) {
        let provider = provider(at: place)
        client.send(client.request(.renew, fields(of: provider), at: node(of: provider))) {
            [self] response throws(CommandFailure) in
            lastHeartbeat = LoadClient.now
            heartbeats.record(nanoseconds: (lastHeartbeat - due).nanoseconds)
            // The instance may have been replaced meanwhile.
            if case .failure(.refused(.notFound, _)) = response,
                !apps[provider.app].serials.contains(provider.serial)
            {
                return
            }
            _ = try response.get()
        }
    }

    func change(app: Int, due: Instant) {
        apps[app].changes.append(due)
        owedCount += apps[app].consumerCount
        if !apps[app].isChanging { sendChange(of: app) }
    }

    private func sendChange(of app: Int) {
        apps[app].isChanging = !isStopped && apps[app].sentCount < apps[app].changes.count
        guard apps[app].isChanging else { return }
        let before = apps[app].serials
        apps[app].sentCount += 1
        if apps[app].serials.count > before.count {
            return register(Provider(app: app, serial: before.upperBound)) {
                self.sendChange(of: app)
            }
        }
        let old = Provider(app: app, serial: before.lowerBound)
        client.send(client.request(.cancel, fields(of: old), at: node(of: old))) {
            [self] response throws(CommandFailure) in
            _ = try response.get()
            registered.remove(old)
            sendChange(of: app)
        }
    }

    /// Deregisters every instance, at another node if its own has failed.
    func deregister() throws(CommandFailure) {
        var (left, failedNodes) = (Array(registered), Set<Int>())
        try client.runClosedLoop("deregistering: \(left.count) left", window: plan.window) {
            guard failedNodes.count < nodeCount, let provider = left.popLast() else { return false }
            var node = node(of: provider)
            while failedNodes.contains(node) { node = (node + 1) % nodeCount }
            client.send(client.request(.cancel, fields(of: provider), at: node)) { response in
                switch response {
                case .success, .failure(.refused(.notFound, _)): self.registered.remove(provider)
                case .failure:
                    failedNodes.insert(node)
                    left.append(provider)
                }
            }
            return true
        }
    }

    // MARK: Consumers

    func addConsumer() {
        let (round, app) = consumers.count.quotientAndRemainder(dividingBy: watchedCount)
        consumers.append(Consumer(app: app, node: (app + round) % nodeCount))
        apps[app].consumerCount += 1
        owedCount += 1
        poll(consumers.count - 1)
    }

    /// Names the nodes whose consumers are behind.
    var laggards: String {
        let behind = consumers.filter { $0.version < apps[$0.app].changes.count }
        let nodes = Set(behind.map(\.node)).sorted().map { "\(client.registry.nodes[$0])" }
        return "the lists of \(many(behind.count, "consumer")) lack a change, at "
            + nodes.joined(separator: ", ")
    }

    private func poll(_ index: Int, hold: Int? = nil) {
        let consumer = consumers[index]
        let fields = fields(of: consumer.app) + [("latest_timestamp", "\(consumer.timestamp)")]
        let request = client.request(.polls, fields, at: consumer.node, hold: hold)
        consumers[index].poll = client.send(request, isHeld: true) {
            [self] response throws(CommandFailure) in
            pollCount += 1
            if case .failure(.refused(.unchanged, _)) = response { return poll(index) }
            try take(try list(response.get(), of: consumer.app, to: request), by: index)
            // In production, the holds of 30 s do not end all at once.
            let isFirst = consumer.version < 0 && !plan.saturates
            poll(index, hold: isFirst ? 100 + 30_000 * index / plan.consumers : nil)
        }
    }

    private func take(_ list: List, by index: Int) throws(CommandFailure) {
        let (known, version) = (
            consumers[index].version, max(-1, apps[list.app].version(of: list.serials))
        )
        guard version >= known else { throw wrong(list, at: consumers[index].node) }
        (consumers[index].timestamp, consumers[index].version) = (list.timestamp, version)
        owedCount -= version - known
        for due in apps[list.app].changes[max(0, known)..<max(0, version)] {
            deliveries.record(nanoseconds: (LoadClient.now - due).nanoseconds)
        }
    }

    private func list(_ body: [UInt8], of app: Int, to request: LoadRequest) -> List {
        if let last = lastLists[request.node], last.app == app, last.body.holdsSame(as: body.span) {
            return last
        }
        let data = JSONOutline(body, depth: 0).tree["data"]
        let tree = request.route == .fetch ? data : data["app-\(app)"]
        let list = List(
            app: app, body: body, serials: ImitatedApp.serials(in: tree),
            timestamp: tree["latest_timestamp"].integer)
        lastLists[request.node] = list
        return list
    }

    private func wrong(_ list: List, at node: Int) -> CommandFailure {
        let node = client.registry.nodes[node]
        return .negative("\(node) sent a wrong list of app-\(list.app): the hosts \(list.serials)")
    }

    // MARK: Saturation

    /// The heartbeats of all instances, or a read of the first app for each node.
    func requests(_ route: Route) -> [LoadRequest] {
        guard route == .renew else {
            let field = route == .fetch ? ("status", "1") : ("latest_timestamp", "0")
            return (0..<nodeCount).map { client.request(route, fields(of: 0) + [field], at: $0) }
        }
        return (0..<plan.instances).map(provider).map {
            client.request(.renew, fields(of: $0), at: node(of: $0))
        }
    }

    /// Sends one of `requests`, before any change.
    func send(_ request: LoadRequest) {
        client.send(request) { [self] response throws(CommandFailure) in
            let body = try response.get()
            if request.route == .renew { return }
            let list = list(body, of: 0, to: request)
            if apps[0].version(of: list.serials) != 0 { throw wrong(list, at: request.node) }
        }
    }
}
