import DiscoveryCore

/// Services that are known by an ID, as Consul's are. The TTLs outlast the world, so none is dead.
///
/// `old` moves to another machine without a deregistration, and another app takes its host and
/// port. `named` registers a host name, and other machines deregister its ID, or set its
/// maintenance. The machine of `retired` enters a `maintenance` and deregisters that service, and
/// `heir` is of another app at the same address.
enum Mover: Int, CaseIterable {
    case old, moved, taker, named, retired, maintenance, heir

    enum Action {
        case register(Mover)
        /// In the zone of `named`, the caller is another machine. In another zone, the caller has
        /// the private address of its machine.
        case deregisterNamed
        case maintainNamed
        case deregisterRetired
    }

    private static let keys = [(93, 0), (93, 1), (92, 0), (91, 0), (88, 0), (88, 1), (87, 0)].map {
        Names.instance(app: $0, zone: Host.zoneName(0), provider: $1)
    }

    var key: InstanceKey {
        let key = Self.keys[rawValue]
        guard self == .maintenance else { return key }
        let record = InstanceKey(
            env: Names.env, appid: MachineRecords.appID, zone: Array(Host.zoneName(0).utf8),
            hostname: Array(machine.utf8))
        return record ?? key
    }

    /// In such a world, `taker` and `heir` are another team's, which only names their addresses.
    static func hasImpostors(_ options: Options) -> Bool { options.seed % 5 == 1 }

    static func isolatesApps(_ options: Options) -> Bool {
        options.faults.contains(.movers) && options.seed % 5 <= 2
    }

    fileprivate var id: String { "service/\(Names.text(key.app))" }
    fileprivate var machine: String { "10.3.0.\(number)" }
    private var number: UInt64 { self == .moved ? 2 : rawValue >= Self.retired.rawValue ? 3 : 1 }

    fileprivate func registration(_ options: Options) -> Registration {
        let address = self == .named ? "named.invalid" : machine
        let metadata =
            [
                (ExternalIDs.idsKey, id), (Declarations.leaseKey, Declarations.permanent),
                (ExternalIDs.hostsKey, ExternalIDs.hosts(address: address, machine: machine)),
            ] + (self == .maintenance ? [] : [(Declarations.checkKey, "ttl=24h")])
        let url = self == .maintenance ? address : "http://\(address):80"
        let content = InstanceContent(
            region: [], version: [], addrs: [Array(url.utf8)],
            metadata: metadata.map { .init(key: Array($0.utf8), value: Array($1.utf8)) })
        guard let content else { preconditionFailure("the content is short") }
        var registration = Registration(
            key: key, content: content, status: self == .maintenance ? .waiting : .up)
        let isImpostor = Self.hasImpostors(options) && (self == .taker || self == .heir)
        registration.channel = Channel(
            id: .max - 1_000 - UInt32(rawValue),
            source: (0, 0xFFFF_0A03_0000 + (isImpostor ? 9 : number)))
        return registration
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
                (.register(.taker), late), (.maintainNamed, late), (.register(.retired), early),
                (.register(.maintenance), early), (.deregisterRetired, end / 10...end * 3 / 4),
                (.register(.heir), late),
            ] + Array(repeating: (.deregisterNamed, late), count: 3)
        return steps.map { (random.time($1), .mover($0, host: random.number(0...hosts - 1))) }
    }
}

extension World {
    func carryOut(_ action: Mover.Action, at host: Host) {
        guard let own = host.own, takesActions(host) else { return }
        trace.add(now, host.name, "operator", "\(action)")
        lastChange = now
        func query(from caller: Mover, _ purpose: IDQuery.Purpose) -> IDQuery {
            IDQuery(
                env: Names.env, id: Array(Mover.named.id.utf8), machine: Array(caller.machine.utf8),
                purpose: purpose)
        }
        var batch = Batch()
        let operation: Operation
        switch action {
        case .register(let service): operation = .register(service.registration(options))
        case .deregisterNamed:
            let query = query(from: host.zone == 0 ? .moved : .named, .deregister)
            let found = own.node.lookUp(.id(query)) { _ in true }
            var cancellation = Cancellation(key: batch.store(found.instance?.key.packed ?? []))
            cancellation.tombstones = IDTombstone.keys(
                of: query, in: Array(host.zoneName.utf8), scopes: found.scopes)
            operation = .cancel(cancellation)
        case .maintainNamed:
            let found = own.node.lookUp(.id(query(from: .moved, .update))) { _ in true }
            guard let key = found.instance?.key else { return }
            let entry = OperatorActions.Kind.maintenance.entry(Array("deploy".utf8))
            operation = .set(SetRequest(changes: [.init(key: key, metadata: .merged([entry]))]))
        case .deregisterRetired:
            operation = .cancel(Cancellation(key: batch.store(Mover.retired.key.packed)))
        }
        see(.moving(host, action))
        batch.inputs.append(.requested(World.operatorRequest, operation))
        step(host, batch)
    }
}
