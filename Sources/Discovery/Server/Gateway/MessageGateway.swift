internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The gateway's entry and exit for a `MessageProtocol`. A message has no token. It gets its
/// response in the turn in which it arrives, unless it needs a second app or a host name that is
/// not resolved yet. On the first loop only.
///
/// No rate limit applies: one resolver asks for many clients, and a forged sender could use up
/// another's rate. The loop limits the messages of a turn instead.
final class MessageGateway {
    private struct Message {
        let exchange: any MessageExchange
        let sender: MessageSender
        /// Monotonic.
        let start: UInt64
        /// The host names that it may still wait for; nil before their lookups have begun.
        var awaited: [String]?
        /// The app that it asks for, once that is found.
        var app: AppKey?
    }

    private let hosts: HostAddresses
    private unowned let loop: EventLoop
    private let context: GatewayContext
    private let authorizer: Authorizer
    private let row: Int
    private let protocolName: String
    private var reads = RecentReads()
    private var codec: any MessageCodec
    /// The messages of this turn that wait for the node, by the number of their ticket.
    private var pending: [Message] = []
    /// The messages that go on in a later turn, and when that is due, monotonic.
    private var parked: [Message] = []
    private var resumption = UInt64.max
    private var responses: [RequestCounts.Sample] = []
    /// The last few views of apps whose names differ only in case, with what they were made from.
    private var mergedViews: [(sources: [AppView], view: AppView)] = []
    /// Used again for each response.
    private var bytes: [UInt8] = []

    private static let policy = Policy(of: .query)
    /// Further messages do not wait for host names.
    static let parkedMax = 256
    private static let mergedViewsMax = 16

    /// Nil if no such protocol is on.
    init?(loop: EventLoop, context: GatewayContext, hosts: HostAddresses) {
        guard let served = context.protocols.messageProtocol, served.listen != nil else {
            return nil
        }
        (self.loop, self.context) = (loop, context)
        authorizer = Authorizer(peers: context.peers, rights: context.rights, audit: context.audit)
        protocolName = type(of: served).name
        row = context.counts[loop.index].row(protocolName)
        codec = served.codec(in: context.protocolContext)
        self.hosts = hosts
        hosts.onChange = { [weak self] in self?.resumeSoon() }
    }

    func reconfigure(_ configuration: Configuration) {
        codec = configuration.protocols.messageProtocol?.codec(in: context.protocolContext) ?? codec
    }

    func receive(_ message: Span<UInt8>, from sender: MessageSender, into batch: inout Batch) {
        guard
            let exchange = codec.decode(
                message, isStream: sender.isStream, from: sender.source.scope)
        else { return loop.ignore(sender) }
        advance(
            Message(exchange: exchange, sender: sender, start: loop.monotonicNanoseconds), &batch)
    }

    /// Called in each turn, before the node runs.
    func resume(into batch: inout Batch) {
        guard resumption <= loop.monotonicNanoseconds else { return }
        resumption = .max
        for message in exchange(&parked, with: []) { advance(message, &batch) }
    }

    private func resumeSoon() {
        if parked.isEmpty || resumption == 0 { return }
        resumption = 0
        loop.handle.wake()
    }

    /// Meets the needs of the message until one has to wait, or responds.
    private func advance(_ message: Message, _ batch: inout Batch) {
        while let need = message.exchange.need {
            let finding =
                switch need {
                case .app(let apps): lookUp(apps, for: message, &batch)
                case .hosts(let names): resolve(names, for: message)
                }
            guard let finding else { return }
            message.exchange.take(finding)
        }
        respond(to: message)
    }

    /// Nil if the message waits for the node.
    private func lookUp(_ apps: [AppKey], for message: Message, _ batch: inout Batch)
        -> MessageFinding?
    {
        let mark = batch.mark
        do throws(Rejection) {
            let caller = authorizer.isChecked(Self.policy.right) ? caller(message.sender) : nil
            // A name without an env means exactly the node's env.
            let own = context.protocolContext.node.env.utf8
            let namesEnv = apps.first.map { !$0.packed[$0.env.range].elementsEqual(own) } ?? false
            let found = try authorizer.lookUp(
                .app(apps, foldsEnv: namesEnv), for: caller, Self.policy, in: context.queue)
            // The port is open during the sync at the start, when an app may be there in part.
            guard found.isComplete || found.app?.isOfNodes == true else { return .refused }
            guard let app = found.app else {
                // An app that has lost its last instance still has consumers.
                let names = batch.store(apps: apps.map { (key: $0, latest: 0) })
                noteRead(Query(.apps(names)), of: message, &batch)
                batch.rewind(to: mark)
                return found.isWithheld ? .refused : .noApp(isSuffix: found.isSuffix)
            }
            let asked = (found.spellings.isEmpty ? [app] : found.spellings).map {
                (key: $0, latest: Int64(0))
            }
            var read = Query(.apps(batch.store(apps: asked)))
            read.reader = .resolver
            let query = Operation.query(read)
            if let caller {
                var encoder = AnyEncoder(StatusEncoder())
                try authorizer.authorize(
                    query, for: caller, in: &batch, encoder: &encoder)
            }
            noteRead(read, of: message, &batch)
            let ticket = Ticket(loop: loop.index, message: pending.count)
            batch.inputs.append(.requested(RequestID(ticket.rawValue), query))
            var message = message
            message.app = message.app ?? app
            pending.append(message)
            return nil
        } catch {
            batch.rewind(to: mark)
            return .refused
        }
    }

    private func noteRead(_ query: Query, of message: Message, _ batch: inout Batch) {
        let sender = message.sender
        var query = query
        query.weightUse = message.exchange.weightUse
        let client = sender.source.bits ^ UInt64(query.weightUse.rawValue) << 62
        guard
            let miss = reads.miss(
                query, of: client, in: batch, at: loop.monotonicNanoseconds)
        else { return }
        reads.report(
            miss, query, by: caller(sender).identity(using: protocolName),
            source: sender.source.bits, isUnverified: true, in: &batch)
    }

    /// Nil if the message waits for the system's resolver.
    private func resolve(_ names: [String], for message: Message) -> MessageFinding? {
        var message = message
        if message.awaited == nil, let app = message.app {
            for name in names { hosts.refresh(name, for: .app(app)) }
        }
        var awaited = message.awaited ?? names
        while parked.count < Self.parkedMax, let name = awaited.last {
            if let deadline = hosts.deadline(for: name) {
                message.awaited = awaited
                parked.append(message)
                resumption = min(resumption, deadline)
                return nil
            }
            awaited.removeLast()
        }
        let scope = message.sender.source.scope
        return .hosts(Dictionary(names.map { ($0, hosts.addresses(of: $0, for: scope)) }) { $1 })
    }

    private func caller(_ sender: MessageSender) -> Caller {
        var caller = Caller(source: sender.source, address: sender.address)
        caller.principal = context.rights.principals?.principal(
            Credentials(remote: caller.address), at: loop.wallSeconds)
        return caller
    }

    func deliver(_ outcome: Outcome, toMessage number: Int) {
        let message = pending[number]
        if case .apps(let views, _) = outcome {
            message.exchange.take(
                merged(views).map { .app($0) } ?? .noApp(isSuffix: false))
        } else {
            message.exchange.take(.refused)
        }
        if case .hosts(let names)? = message.exchange.need {
            guard let finding = resolve(names, for: message) else { return }
            message.exchange.take(finding)
        }
        if message.exchange.need == nil { return respond(to: message) }
        // The batch of this turn has run.
        parked.append(message)
        resumeSoon()
    }

    private func merged(_ views: [AppView]) -> AppView? {
        guard views.count > 1 else { return views.first }
        if let known = mergedViews.first(where: { $0.sources.elementsEqual(views, by: ===) }) {
            return known.view
        }
        guard let view = AppView.merging(views) else { return nil }
        mergedViews.removeAll { $0.view.app == view.app }
        mergedViews = mergedViews.suffix(Self.mergedViewsMax - 1) + [(views, view)]
        return view
    }

    private func respond(to message: Message) {
        bytes.removeAll(keepingCapacity: true)
        let code = message.exchange.encode(into: &bytes)
        loop.reply(to: message.sender, bytes)
        responses.append(.init(row: row, code: code, start: message.start))
    }

    func turnEnded() {
        codec.turnEnded(at: loop.monotonicNanoseconds, memory: loop.memory)
        if responses.isEmpty, pending.isEmpty { return }
        context.counts[loop.index].record(responses, endingAt: Clocks.monotonic)
        pending.removeAll(keepingCapacity: true)
        responses.removeAll(keepingCapacity: true)
    }
}
