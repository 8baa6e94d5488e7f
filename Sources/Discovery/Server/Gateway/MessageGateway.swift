internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryShared
internal import DiscoveryWire

/// The gateway's entry and exit for a `MessageProtocol`. A message has no token and never waits, so
/// it gets its response in the turn in which it arrives. On the first loop only.
///
/// No rate limit applies: one resolver asks for many clients, and a forged sender could use up
/// another's rate. The loop limits the messages of a turn instead.
final class MessageGateway {
    private unowned let loop: EventLoop
    private let context: GatewayContext
    private let authorizer: Authorizer
    private let row: Int
    private var codec: any MessageCodec
    /// The messages of this turn that wait for the node, by the number of their ticket.
    private var pending: [(exchange: any MessageExchange, sender: MessageSender)] = []
    private var responses: [RequestCounts.Sample] = []
    /// Used again for each response.
    private var bytes: [UInt8] = []

    private static let policy = Policy(of: .query)

    /// Nil if no such protocol is on.
    init?(loop: EventLoop, context: GatewayContext) {
        guard let served = context.protocols.messageProtocol, served.listen != nil else {
            return nil
        }
        (self.loop, self.context) = (loop, context)
        authorizer = Authorizer(peers: context.peers, rights: context.rights, audit: context.audit)
        row = context.counts[loop.index].row(type(of: served).name)
        codec = served.codec(in: context.protocolContext)
    }

    func reconfigure(_ configuration: Configuration) {
        codec = configuration.protocols.messageProtocol?.codec(in: context.protocolContext) ?? codec
    }

    func receive(_ message: Span<UInt8>, from sender: MessageSender, into batch: inout Batch) {
        guard let exchange = codec.decode(message, isStream: sender.isStream) else {
            return loop.ignore(sender)
        }
        let mark = batch.mark
        do throws(Rejection) {
            guard let query = try admit(exchange.apps, from: sender, &batch) else {
                return respond(.apps([]), to: exchange, sender)
            }
            let ticket = Ticket(loop: loop.index, message: pending.count)
            batch.inputs.append(.requested(RequestID(ticket.rawValue), query))
            pending.append((exchange, sender))
        } catch {
            batch.rewind(to: mark)
            respond(error.outcome, to: exchange, sender)
        }
    }

    /// Nil if none of the apps exists for this sender.
    private func admit(_ apps: [AppKey], from sender: MessageSender, _ batch: inout Batch)
        throws(Rejection) -> Operation?
    {
        if apps.isEmpty { return nil }
        let caller = authorizer.isChecked(Self.policy.right) ? caller(sender) : nil
        let found = try authorizer.lookUp(.app(apps), for: caller, Self.policy, in: context.queue)
        let now = Int64(clamping: loop.monotonicNanoseconds)
        let isWithheld = found.app == nil && now < found.withholdsEmptyUntil
        // The port is open during the bootstrap, when an app may be there in part.
        guard found.isComplete, !isWithheld else {
            throw Rejection("this node does not know all instances yet", refusal: .notReady)
        }
        guard let app = found.app else { return nil }
        let query = Operation.query(Query(.apps(batch.store(apps: [(app, 0)]))))
        if let caller {
            var encoder = AnyEncoder(StatusEncoder())
            try authorizer.authorize(
                query, Self.policy.right, for: caller, in: &batch, encoder: &encoder)
        }
        return query
    }

    private func caller(_ sender: MessageSender) -> Caller {
        var caller = Caller(source: sender.source, address: sender.address)
        caller.principal = context.rights.principals?.principal(
            Credentials(remote: caller.address), at: Int(loop.wallNanoseconds / 1_000_000_000))
        return caller
    }

    func deliver(_ outcome: Outcome, toMessage number: Int) {
        respond(outcome, to: pending[number].exchange, pending[number].sender)
    }

    private func respond(
        _ outcome: Outcome, to exchange: any MessageExchange, _ sender: MessageSender
    ) {
        bytes.removeAll(keepingCapacity: true)
        let code = exchange.encode(outcome, into: &bytes)
        loop.reply(to: sender, bytes)
        responses.append(.init(row: row, code: code, start: loop.monotonicNanoseconds))
    }

    func turnEnded() {
        if responses.isEmpty { return }
        codec.turnEnded()
        context.counts[loop.index].record(responses, endingAt: Clocks.monotonic)
        pending.removeAll(keepingCapacity: true)
        responses.removeAll(keepingCapacity: true)
    }
}
