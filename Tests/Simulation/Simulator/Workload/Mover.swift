import DiscoveryCore

/// Services that are known by an ID, as Consul's are, and that no client deregisters.
///
/// `old` moves to another machine, and another app takes its host and port. `named` registers a
/// host name, and other machines deregister its ID. The TTLs outlast the world, so none is dead.
enum Mover: Int, CaseIterable {
    case old, moved, taker, named

    enum Action {
        case register(Mover)
        /// In the zone of `named`, the caller is another machine. In another zone, the caller has
        /// the private address of its machine.
        case deregisterNamed
    }

    private static let keys = [(93, 0), (93, 1), (92, 0), (91, 0)].map {
        Names.instance(app: $0, zone: Host.zoneName(0), provider: $1)
    }

    var key: InstanceKey { Self.keys[rawValue] }

    fileprivate var id: String { "service/\(Names.text(key.app))" }
    fileprivate var machine: String { self == .moved ? "10.3.0.2" : "10.3.0.1" }

    fileprivate var content: InstanceContent {
        let address = self == .named ? "named.invalid" : machine
        let metadata = [
            (ExternalIDs.idsKey, id), (Declarations.checkKey, "ttl=24h"),
            (ExternalIDs.hostsKey, ExternalIDs.hosts(address: address, machine: machine)),
            (Declarations.leaseKey, Declarations.permanent),
        ]
        let content = InstanceContent(
            region: [], version: [], addrs: [Array("http://\(address):80".utf8)],
            metadata: metadata.map { .init(key: Array($0.utf8), value: Array($1.utf8)) })
        guard let content else { preconditionFailure("the content is short") }
        return content
    }

    /// The two signs of the move come in either order, and mostly late enough to count.
    static func draw(hosts: Int, until end: TimeSpan, _ random: inout SplitMix64)
        -> [(TimeSpan, Fault)]
    {
        let early = TimeSpan.second...end / 10
        let late = (random.chance(700) ? end * 3 / 4 : end / 10)...end - .nanosecond
        let steps: [(Action, ClosedRange<TimeSpan>)] =
            [
                (.register(.old), early), (.register(.named), early), (.register(.moved), late),
                (.register(.taker), late),
            ] + Array(repeating: (.deregisterNamed, late), count: 3)
        return steps.map { (random.time($1), .mover($0, host: random.number(0...hosts - 1))) }
    }
}

extension World {
    func carryOut(_ action: Mover.Action, at host: Host) {
        guard let own = host.own, takesActions(host) else { return }
        trace.add(now, host.name, "operator", "\(action)")
        lastChange = now
        var batch = Batch()
        let operation: Operation
        switch action {
        case .register(let service):
            operation = .register(
                Registration(key: service.key, content: service.content, status: .up))
        case .deregisterNamed:
            let query = IDQuery(
                env: Names.env, id: Array(Mover.named.id.utf8),
                machine: Array((host.zone == 0 ? Mover.moved : .named).machine.utf8),
                purpose: .deregister)
            let found = own.node.lookUp(.id(query)) { _ in true }
            var cancellation = Cancellation(key: batch.store(found.instance?.key.packed ?? []))
            cancellation.tombstones = IDTombstone.keys(
                of: query, in: Array(host.zoneName.utf8), scopes: found.scopes)
            operation = .cancel(cancellation)
        }
        batch.inputs.append(.requested(World.operatorRequest, operation))
        step(host, batch)
    }
}
