import DiscoveryFilter
import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryConsul
@testable import DiscoveryCore
@testable import DiscoveryEnvoy
@testable import DiscoveryEureka
@testable import DiscoveryPrometheusTargets
@testable import DiscoveryServer

/// A node with the caches of a real one, and no network. Each step takes a millisecond.
final class CatalogRig {
    struct Reader {
        let name: String
        let scope: Query.Scope
        let encoder: AnyEncoder
        /// Read instead of the scope.
        var app: AppKey?

        /// The same reader with an ACL. All ACLs have one audience, as if their hashes collided.
        func seeing(only prefix: String) -> Reader {
            Reader(
                name: "\(name) of \(prefix)", scope: scope,
                encoder: AnyEncoder(Restricted(encoder: encoder, prefix: bytes(prefix))))
        }
    }

    private struct Restricted: ResponseEncoder {
        let encoder: AnyEncoder
        let prefix: [UInt8]

        func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
            -> ResponseHead
        {
            guard case .catalog(let view) = outcome else {
                return try encoder.base.encode(outcome, into: &body)
            }
            let own = view.filter(for: 1) { $0.packed[$0.appid.range].starts(with: prefix) }
            return try encoder.base.encode(.catalog(own), into: &body)
        }
    }

    let memory: MemoryBudget
    let lists: ListCache
    let context: ProtocolContext
    var node: Node
    private(set) var now = Moment(wall: .epoch + 1_800_000_000 * TimeSpan.second, monotonic: 0)

    init(bytesMax: Int = .max) {
        let memory = MemoryBudget(bytesMax: bytesMax)
        let lists = ListCache(in: memory)
        var settings = NodeSettings()
        (settings.env, settings.zone) = ("dev", "sh001")
        (self.memory, self.lists) = (memory, lists)
        context = ProtocolContext(id: NodeID(1), node: settings, wire: WireSettings())
        node = Node(settings: settings, id: NodeID(1), seed: 1, now: now) {
            BodyCache(rowCount: $0, in: memory, lists: lists)
        }
        // A refilling node may refuse deltas.
        pass(2 * TimeSpan.minute)
    }

    // MARK: Writing

    @discardableResult
    func run(_ make: (inout Batch) throws -> Operation) throws -> Outcome {
        var (batch, effects) = (Batch(), [Effect]())
        let operation = try make(&batch)
        batch.inputs.append(.requested(RequestID(1), operation))
        pass(TimeSpan.millisecond)
        node.step(batch, at: now, effects: &effects)
        for case .answer(_, let outcome) in effects { return outcome }
        throw Failure("no outcome")
    }

    func pass(_ time: TimeSpan) {
        now.wall += time
        now.monotonic += time
    }

    func register(_ sample: Sample, status: InstanceStatus = .up) throws {
        let instance = try sample.instance()
        try run { _ in
            .register(Registration(key: instance.key, content: instance.content, status: status))
        }
    }

    func cancel(_ key: InstanceKey) throws { try run { Write.cancel(key).operation(in: &$0) } }

    /// Carries out the writes of a foreign protocol, as the gateway does for an operator.
    func carryOut(_ decoded: Decoded) throws {
        switch decoded {
        case .logging(_, let next): try carryOut(next)
        case .lookup(let lookup, let then):
            var (found, batch) = (node.lookUp(lookup) { _ in true }, Batch())
            (found.isComplete, found.zones) = (true, ["sh001", "sh002"])
            try carryOut(then(found, &batch))
        case .operation(.register(let registration), _): try run { _ in .register(registration) }
        case .writes(let first, let rest, _):
            for write in [first] + rest { try run { write.operation(in: &$0) } }
        default: throw Failure("no register")
        }
    }

    func change(_ instance: Instance, _ change: (inout Conditions) -> Void) throws {
        let key = instance.key
        var conditions = instance.conditions
        change(&conditions)
        var step = Step(at: now)
        let slot = node.registry.find(key)
        node.commit(.conditions(conditions, news: nil), to: try #require(slot), in: &step)
    }

    /// In a fixed order.
    var instances: [Instance] {
        var all: [Instance] = []
        for slot in node.registry.allSlots { all.append(node.registry[slot]) }
        return all
    }

    // MARK: Reading

    func outcome(_ scope: Query.Scope) throws -> Outcome { try run { _ in .query(Query(scope)) } }

    private func outcome(for reader: Reader) throws -> Outcome {
        guard let app = reader.app else { return try outcome(reader.scope) }
        return try run { .query(Query(.apps($0.store(apps: [(app, 0)]), .anyStatus))) }
    }

    func read(_ reader: Reader, gzip: Bool = false) throws -> Response {
        try Responder.encode(outcome(for: reader), with: reader.encoder, gzip: gzip, in: memory)
    }

    /// From a new view, and without any list or cached response.
    func readFromNothing(_ reader: Reader) throws -> Response {
        node.dropViews()
        var body = ResponseBody(.unlimited, in: MemoryBudget(bytesMax: .max))
        var outcome = try outcome(for: reader)
        if case .apps(let views, let missing) = outcome {
            outcome = .apps(views.map(\.withoutAttachment), missing: missing)
        }
        let head = try reader.encoder.base.encode(outcome, into: &body)
        return Response(head, try body.finish())
    }

    func sweep() { lists.sweep(retiredBytes: node.retiredBytes) }

    func native(_ format: ResponseFormat, app: String = "big") throws -> Reader {
        Reader(
            name: "\(format)", scope: .everything, encoder: bilibili(format), app: try appKey(app))
    }

    /// The lists of one app in each protocol.
    func readers(ofApp name: String) throws -> [Reader] {
        let formats: [ResponseFormat] = [
            .polls, .fetch(.byZone), .fetchs(.array), .balance(zone: bytes("sh001")),
        ]
        let choice = EndpointChoice(zone: bytes("sh001"), use: .any)
        let foreign = [
            eureka(.app), consul(.health) { $0.name = name }, consul(.catalog) { $0.name = name },
            Reader(
                name: "Envoy", scope: .everything,
                encoder: AnyEncoder(LoadAssignment(name: name, choice: choice, known: .init()))),
        ]
        return try formats.map { try native($0, app: name) }
            + foreign.map {
                Reader(name: $0.name, scope: $0.scope, encoder: $0.encoder, app: try appKey(name))
            }
    }

    func eureka(_ kind: EurekaList.Kind, _ format: EurekaFormat = .json, refills: Bool = false)
        -> Reader
    {
        Reader(
            name: "Eureka \(kind) \(format) \(refills)",
            scope: kind == .delta ? .changes(env: bytes("dev")) : .catalog(env: bytes("dev")),
            encoder: AnyEncoder(EurekaList(kind: kind, format: format, refillsApps: refills)))
    }

    func consul(
        _ kind: ConsulList.Kind, env: String = "dev", isOnlyZone: Bool = false,
        filter: Filter? = nil, _ change: (inout ConsulList) -> Void = { _ in }
    ) -> Reader {
        var list = ConsulList(
            kind: kind, versions: context.versions, zone: bytes("sh001"), isOnlyZone: isOnlyZone)
        (list.env, list.filter) = (bytes(env), filter)
        change(&list)
        return Reader(
            name: "Consul \(kind) \(list.hashValue)", scope: .catalog(env: list.env),
            encoder: AnyEncoder(list))
    }

    func prometheus(zone: String = "") -> Reader {
        var query = TargetQuery()
        query.zone = bytes(zone)
        return Reader(name: "Prometheus \(zone)", scope: .allCatalogs, encoder: AnyEncoder(query))
    }
}

extension AppView {
    fileprivate var withoutAttachment: AppView {
        AppView(
            app: app, latest: latest, zones: zones, env: env, schedule: schedule, filter: filter,
            statuses: statuses, made: made, byteCount: byteCount, cursor: cursor)
    }
}
