internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit

/// Collects the inputs of a loop's turn, runs them on the node's queue, and hands out what comes
/// back. One for each loop, on its thread.
final class LoopDriver: LoopDelegate {
    /// What the drivers of all loops share.
    struct Context: Sendable {
        let queue: NodeQueue
        let loops: [LoopHandle]
        let gateway: GatewayContext
        let makeCaller: @Sendable (EventLoop) -> PeerCaller
        let stalls = StallWatch()
    }

    /// The loop that makes the calls to other nodes, the probes and the checks.
    static let callingLoop = 0

    let gateway: Gateway
    private let streams: StreamGateway
    private let lists: WaitingLists
    /// Only the first loop has these three.
    let hosts: HostAddresses?
    let hostFollower: HostFollower?
    private let messages: MessageGateway?
    /// Only `callingLoop` has these three.
    let caller: PeerCaller?
    private let prober: Prober?
    private(set) var checker: CheckRunner?
    /// A reference cycle until the loop closes. `unowned` would cost atomic operations at each use.
    private let loop: EventLoop
    private let context: Context
    private var turn: Turn
    /// When the node has to be run again, monotonic. At first at once, because the node has not
    /// said yet when.
    private var deadline = Instant.min
    /// When the names of other nodes are looked at next, monotonic.
    private var nextRefresh = Instant.min

    init(loop: EventLoop, context: Context) {
        self.loop = loop
        self.context = context
        lists = WaitingLists(loop: loop.index, context: context.gateway)
        gateway = Gateway(loop: loop, context: context.gateway, lists: lists)
        streams = StreamGateway(loop: loop, context: context.gateway, lists: lists)
        hosts = loop.index == 0 ? HostAddresses(loop: loop) : nil
        hostFollower = hosts.map {
            HostFollower(loop: loop, hosts: $0, table: context.gateway.protocolContext.hosts)
        }
        messages = hosts.flatMap { MessageGateway(loop: loop, context: context.gateway, hosts: $0) }
        caller = loop.index == Self.callingLoop ? context.makeCaller(loop) : nil
        prober = loop.index == Self.callingLoop ? Prober(loop: loop) : nil
        turn = Turn(loop: loop.index, loopCount: context.loops.count)
    }

    // MARK: LoopDelegate

    func received(_ request: borrowing Request) { gateway.receive(request, into: &turn.batch) }

    func received(_ message: Span<UInt8>, from sender: MessageSender) {
        messages?.receive(message, from: sender, into: &turn.batch)
    }

    func servesStreams(on listener: Int) -> Bool { streams.serves(listener) }

    func turnsAway(_ source: SourceAddress) -> Bool { streams.turnsAway(source) }

    func opened(_ stream: GRPCStream, _ head: GRPCHead) { streams.open(stream, head) }

    func clientLeft(_ ticket: Ticket) {
        gateway.clientLeft(ticket)
        turn.batch.inputs.append(.clientLeft(RequestID(ticket.rawValue)))
    }

    func connectionEnded(_ id: UInt32, byClient: Bool) {
        turn.batch.inputs.append(.channelClosed(id, byClient: byClient))
    }

    func hostHungUp(_ called: CallAddress) {
        let address = ServerAddress(host: called.host, port: called.port)
        turn.batch.inputs.append(.peerHungUp(address.description))
    }

    func turnEnded(_ loop: EventLoop) {
        let now = Moment(
            wall: WallTime(Int64(clamping: loop.wallNanoseconds)),
            monotonic: Instant(Int64(clamping: loop.monotonicNanoseconds)))
        if deadline <= now.monotonic {
            turn.batch.inputs.append(.ticked)
            if nextRefresh <= now.monotonic {
                nextRefresh = StallWatch.nextBeat(after: now.monotonic)
                caller?.refreshNames()
                caller?.fetchProblems()
            }
        }
        gateway.resume(into: &turn.batch)
        if let caller, caller.hasReplies { turn.batch.inputs += caller.takeReplies() }
        if let prober, prober.hasResults { turn.batch.inputs += prober.takeResults() }
        if let checker, checker.hasResults { turn.batch.inputs += checker.takeResults() }
        if let hostFollower, !hostFollower.inputs.isEmpty {
            turn.batch.inputs += exchange(&hostFollower.inputs, with: [])
        }
        if context.stalls.isBehindStall(at: now.monotonic, hasBacklog: loop.hasLines) {
            gateway.dropAbandoned(from: &turn.batch)
        }
        messages?.resume(into: &turn.batch)
        if !streams.isQuiet { streams.resume(into: &turn.batch) }
        if !turn.batch.inputs.isEmpty { runTurn(at: now) }
        turn.removeAll()
        gateway.turnEnded()
        messages?.turnEnded()
        if !streams.isQuiet { streams.turnEnded() }
    }

    private func runTurn(at now: Moment) {
        let due = context.queue.run(&turn, at: now)
        deadline = min(due ?? .max, StallWatch.nextBeat(after: now.monotonic))
        context.stalls.ran(at: now.monotonic, next: deadline)
        loop.setDeadline(monotonicNanoseconds: UInt64(clamping: deadline.nanoseconds))
        turn.post(to: context.loops)
        if !turn.own.isEmpty { deliver(turn.own) }
        if !turn.networkWork.isEmpty { start(turn.networkWork) }
    }

    // MARK: For other threads, through `LoopHandle.tell`

    func deliver(_ deliveries: [Turn.Delivery]) {
        if deliveries.count == 1 { return deliver(deliveries[0].outcome, to: deliveries[0].ticket) }
        loop.batchingReplies {
            for delivery in deliveries { deliver(delivery.outcome, to: delivery.ticket) }
        }
    }

    private func deliver(_ outcome: Outcome, to ticket: Ticket) {
        if let number = ticket.message {
            messages?.deliver(outcome, toMessage: number)
        } else if let number = ticket.wait {
            streams.deliver(outcome, toWait: number)
        } else {
            gateway.deliver(outcome, to: ticket)
        }
    }

    /// Takes a response of `LargeResponses`; nil if the memory has run out.
    func deliver(large response: EncodedResponse?, to ticket: Ticket) {
        if ticket == Ticket(ownOf: loop.index) { return lists.refreshed(response, at: loop.now) }
        guard let response else { return deliver(Responder.outOfMemory, to: ticket) }
        guard let number = ticket.wait else { return gateway.deliver(response, to: ticket) }
        streams.deliver(response, toWait: number)
    }

    /// Starts the network work, or hands them to the loop that does.
    func start(_ networkWork: Turn.NetworkWork) {
        guard let caller, let prober else {
            return context.loops[Self.callingLoop].tell { $0.start(networkWork) }
        }
        for call in networkWork.calls { caller.start(call) }
        for probe in networkWork.probes { prober.start(probe) }
        // The action that makes `checker` may still be waiting behind this turn.
        if let checker {
            for run in networkWork.checks { checker.start(run) }
        } else if !networkWork.checks.isEmpty {
            loop.handle.tell { $0.start(Turn.NetworkWork(checks: networkWork.checks)) }
        }
        // Some calls and probes end without a request. The next turn takes their results.
        if caller.hasReplies || prober.hasResults || checker?.hasResults == true {
            loop.handle.wake()
        }
    }

    /// For `callingLoop`, before the node has any check.
    func allowChecks(_ policy: ProbePolicy) { checker = CheckRunner(loop: loop, policy: policy) }

    /// Runs the node in this turn, to learn when it is due next.
    func runNode() { deadline = .min }

    func take(_ peers: PeerGuard) {
        gateway.authorizer.peers = peers
        streams.authorizer.peers = peers
        caller?.peers = peers
    }

    /// Takes the settings that can change while the node runs.
    func take(_ configuration: Configuration) {
        gateway.reconfigure(configuration)
        streams.reconfigure(configuration)
        messages?.reconfigure(configuration)
        // The first loop also changes what all loops share.
        caller?.reconfigure(configuration)
    }
}

extension LoopHandle {
    /// Lets the loop run the action with its driver. Callable from any thread.
    func tell(_ action: @escaping @Sendable (LoopDriver) -> Void) {
        perform(with: LoopDriver.self, action)
    }
}
