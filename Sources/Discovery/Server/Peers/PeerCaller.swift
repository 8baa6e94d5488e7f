internal import DiscoveryBilibiliNodes
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Dispatch

/// Makes the node's calls to other nodes. Used on the first loop's thread only: with one loop there
/// is one set of kept-open connections.
final class PeerCaller {
    private unowned let loop: EventLoop
    private let headers: [(name: String, value: String)]
    var peers: PeerGuard
    private let tls: FileWatcher<FileSet<NodeTLS>>?
    private let loss: PacketLoss
    private let shared: SharedSettings
    private let problems: PeerProblems
    /// The digests of `shared` that the peers in `told` were sent, and since when.
    private var telling: (digests: SharedSettings.Digests, since: Instant) = (.init(), .longAgo)
    private var told: Set<String> = []
    private let limits: WireLimits
    private var translator: Translator
    private let names: PeerNames
    private let refused: RefusedSenders
    /// The node's settings with the seeds as configured, and the seeds that the node was given.
    private var settings: NodeSettings
    private var seeds: Seeds
    private let advertise: ServerAddress
    /// This node's address among the seeds, by which its peers admit it. On a machine with several
    /// addresses, the kernel may choose another one for a call.
    private let seedAddress: String?
    /// The `fetch/all` requests under way, and those that wait until one of them ends. One answer
    /// may take an eighth of the memory, and every bilibili node that is announced is asked.
    private var fetching: Set<UInt64> = []
    private var waitingFetches: [PeerRequest] = []
    private static let fetchesMax = 4
    /// The outcomes of the node's calls, and its new settings, until the next turn takes them.
    private var replies: [Input] = []
    /// Decodes the answers to `fetch/all`, which takes seconds if there are a million instances.
    private let bulk = DispatchQueue(label: "discovery.peers", qos: .utility)

    /// The largest answer to all but `fetch/all`. An answer has half a megabyte of records, and one
    /// more record.
    private static let replyBytesMax = 4 << 20

    init(loop: EventLoop, node: NodeID, services: NodeServices, configuration: Configuration) {
        (self.loop, tls, shared, loss) = (loop, services.tls, services.shared, services.loss)
        (limits, problems) = (configuration.wire.limits, services.peerProblems)
        translator = Translator(configuration.bilibiliNodes, seed: node.rawValue)
        (names, refused) = (PeerNames(loop: loop), services.audit.refusedSenders)
        (settings, advertise) = (configuration.node, configuration.advertise)
        let isSeed = configuration.nodes.contains(advertise) && !advertise.isLoopback
        seedAddress = isSeed ? advertise.host : nil
        seeds = Seeds(settings.cluster.configured, own: advertise, in: settings.zone) { _ in [] }
        headers = [
            (name: NodeHeader.name, value: NodeHeader.value(node)),
            (name: "\(ClusterIdentity.header)", value: configuration.clusterIdentity.value),
        ]
        peers = services.peers.status.value
        peers.known.setSeeds(configuredSeeds, addresses: names.known)
    }

    private var configuredSeeds: [ServerAddress] {
        settings.cluster.configured.compactMap { ServerAddress($0.address) }
    }

    func reconfigure(_ configuration: Configuration) {
        settings = configuration.node
        updateSeeds(isForced: true)
    }

    /// Keeps the addresses of the seeds up to date. To be called about every second.
    func refreshNames(isUrgent: Bool = false) {
        for seed in configuredSeeds where seed.isName {
            names.refresh(seed.host, isUrgent: isUrgent)
        }
        names.forgetUnused()
    }

    /// Asks the peers whose problems have changed for their status. To be called about every
    /// second.
    func fetchProblems() {
        for (peer, text) in problems.due(at: now) {
            guard let address = ServerAddress(text) else { continue }
            let hosts = address.isName ? names.known(address.host) : []
            let call = outgoing(.get, Route.status.path, to: address, hosts: hosts)
            loop.call(call) { [problems] outcome in
                guard case .success(let reply) = outcome,
                    let body = reply.decodedBody(bytesMax: Self.replyBytesMax)
                else { return problems.take(nil, of: peer) }
                problems.take(PeerReplyReader.status(in: body), of: peer)
            }
        }
    }

    func resolved(_ name: String, _ addresses: PeerNames.Addresses) {
        names.take(addresses, of: name)
        updateSeeds(isForced: false)
    }

    private func updateSeeds(isForced: Bool) {
        peers.known.setSeeds(configuredSeeds, addresses: names.known)
        let new = Seeds(
            settings.cluster.configured, own: advertise, in: settings.zone, addresses: names.known)
        guard exchange(&seeds, with: new) != new || isForced else { return }
        var given = settings
        given.cluster.configured = new.nodes
        replies.append(.reconfigured(given))
    }

    func start(_ call: PeerCall) { carryOut(translator.start(call, at: now)) }

    var hasReplies: Bool { !replies.isEmpty }

    /// Takes out the outcomes of the node's calls since the last turn.
    func takeReplies() -> [Input] {
        defer { replies.removeAll(keepingCapacity: true) }
        return replies
    }

    private var now: Instant { Instant(Int64(clamping: loop.monotonicNanoseconds)) }

    private func carryOut(_ outputs: [Translator.Output]) {
        for output in outputs {
            switch output {
            case .request(let request): send(request)
            case .reply(let call, let reply): replies.append(.peerReplied(call, reply))
            }
        }
    }

    private func send(_ request: PeerRequest) {
        let question = PeerReplyReader.Question(request.content)
        if question == .fetchAll {
            if fetching.count >= Self.fetchesMax { return waitingFetches.append(request) }
            fetching.insert(request.id)
        }
        guard let address = ServerAddress(request.address) else {
            let reason = "the address \"\(request.address)\" is not a host and a port"
            return answered(request.id, PeerAnswer(outcome: .noAnswer(reason)))
        }
        guard address.isName else { return send(request, to: address, hosts: []) }
        names.resolve(address.host) { [self] found in
            if case .success(let hosts) = found, !hosts.isEmpty {
                return send(request, to: address, hosts: hosts)
            }
            var failure = CallFailure.cannotResolve(reason: "it has no address")
            if case .failure(let error) = found { failure = error }
            names.refresh(address.host)
            answered(request.id, PeerAnswer(outcome: .noAnswer(failure.description)))
        }
    }

    /// `hosts`: the IP addresses of a name. The request's time-out begins here.
    private func send(_ request: PeerRequest, to address: ServerAddress, hosts: [String]) {
        let isSeed = seeds.nodes.contains { $0.address == request.address }
        guard isSeed || peers.mayCall(hosts + [address.host], refused: refused.recent(at: now))
        else {
            let reason = "this node refuses it, and so does not call it"
            return answered(request.id, PeerAnswer(outcome: .noAnswer(reason)))
        }
        let question = PeerReplyReader.Question(request.content)
        let message = PeerRequestWriter.write(request.content)
        var call = outgoing(
            message.isPost ? .post : .get, message.target, to: address, hosts: hosts,
            replyBytesMax: question == .fetchAll ? limits.fetchAllBytesMax : Self.replyBytesMax)
        var headers = call.headers
        if let type = message.contentType { headers.append((name: "Content-Type", value: type)) }
        if question == .write {
            // A bilibili node answers a write only after its own peers have answered. It waits 40 s
            // for one that hangs, although it has stored the write long before. This header
            // shortens the wait.
            let half = request.timeout / TimeSpan.millisecond / 2
            headers.append((name: "x1-bmspy-timeout", value: "\(half)"))
        }
        if question == .exchange, let value = settingsHeader(for: request.address) {
            headers.append((name: "\(SharedSettings.header)", value: value))
        }
        (call.headers, call.body, call.countsPackets) = (headers, message.body, true)
        call.stallMilliseconds = Int(clamping: request.timeout / TimeSpan.millisecond)
        if question == .exchange {
            let distance = max(.zero, request.timeout - settings.cluster.callTimeout)
            call.distanceMilliseconds = Int(clamping: distance / TimeSpan.millisecond)
        }
        if request.isCompressed { call.compress() }
        loop.call(call) { [self, id = request.id, peer = request.address] outcome in
            switch outcome {
            case .success(let reply):
                loss.note(reply.packets, to: peer, at: now)
                read(reply, to: id, question)
            case .failure(let failure):
                told.remove(peer)
                // The node may have another address by now.
                if !hosts.isEmpty { names.refresh(address.host) }
                answered(id, PeerAnswer(outcome: .noAnswer(failure.description)))
            }
        }
    }

    /// A call with this node's name and credentials.
    private func outgoing(
        _ method: Method, _ target: String, to address: ServerAddress, hosts: [String],
        replyBytesMax: Int = PeerCaller.replyBytesMax
    ) -> OutgoingCall {
        let security = tls?.status.value.calls
        var call = OutgoingCall(
            method, target,
            at: CallAddress(
                host: address.host, port: address.port, authorities: security?.authorities,
                dialedPort: security?.port, aliases: seeds.names),
            timeoutMilliseconds: Int(
                clamping: settings.cluster.callDurationMax / TimeSpan.millisecond),
            replyBytesMax: replyBytesMax)
        (call.headers, call.resolved) = (headers, hosts)
        let isSeed = seeds.nodes.contains { ServerAddress($0.address) == address }
        if let value = peers.credential(for: address, at: hosts + [address.host], isSeed: isSeed) {
            call.headers.append((name: "\(PeerGuard.header)", value: value))
        }
        if peers.admitsSeeds { call.source = seedAddress }
        return call
    }

    /// Nil if the peer has got the present settings lately.
    private func settingsHeader(for peer: String) -> String? {
        let digests = shared.own
        if digests != telling.digests || now >= telling.since + SharedSettings.interval {
            (telling, told) = ((digests, now), [])
        }
        return told.insert(peer).inserted ? shared.headerValue(of: digests) : nil
    }

    func answered(_ request: UInt64, _ answer: PeerAnswer) {
        carryOut(translator.answered(request, answer, at: now))
        if fetching.remove(request) == nil { return }
        if !waitingFetches.isEmpty { send(waitingFetches.removeFirst()) }
    }

    private func read(_ reply: CallReply, to id: UInt64, _ question: PeerReplyReader.Question) {
        let node = reply.header("Discovery-Node").flatMap { NodeHeader.read($0.utf8.span) }
        let date = reply.header("Date").flatMap { HTTPDate.read($0) }
        // The age of a renewal is measured by the other node's clock, if the answer has a date.
        // That is cut to whole seconds, so one is added: no renewal may seem to come after it.
        let wall =
            date.map { $0 + .second } ?? WallTime(Int64(clamping: loop.wallNanoseconds))
        let status = reply.status
        if question == .fetchAll, status == 200 {
            let answer = PeerAnswer(node: node, wall: date, outcome: .unable("not read yet"))
            return readLater(id, answer, reply.body, wall)
        }
        guard let body = reply.decodedBody(bytesMax: Self.replyBytesMax) else {
            let reason =
                "the compressed response is damaged, or larger than \(Self.replyBytesMax) bytes"
            return answered(id, PeerAnswer(outcome: .noAnswer(reason)))
        }
        let type = reply.header("Content-Type") ?? ""
        let outcome = PeerReplyReader.read(
            question, status: status, contentType: type.utf8.span, body: body.span, now: wall,
            limits: limits)
        answered(id, PeerAnswer(node: node, wall: date, outcome: outcome))
    }

    private func readLater(_ id: UInt64, _ answer: PeerAnswer, _ body: [UInt8], _ now: WallTime) {
        let (handle, limits, memory) = (loop.handle, limits, loop.memory)
        memory.charge(body.count)
        bulk.async {
            defer { memory.charge(-body.count) }
            var answer = answer
            answer.outcome = PeerReplyReader.read(
                .fetchAll, status: 200, contentType: nil, body: body.span, now: now,
                limits: limits)
            handle.tell { [answer] in $0.caller?.answered(id, answer) }
        }
    }
}
