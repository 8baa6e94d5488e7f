internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The agent's view of the services that were registered through it.
enum AgentList: ResponseEncoder {
    case service(InstanceKey)
    case services(of: Scope, Filter?)
    case checks(of: Scope, Filter?)
    case health(ofService: InstanceKey, Scope, isText: Bool)
    case healthOfName(Scope, isText: Bool)

    struct Scope: Hashable {
        let node: ConsulNode
        let zone: [UInt8]
        let includesOtherZones: Bool

        /// Instances of the node's zone come last, and so win where IDs repeat.
        fileprivate func own(among instances: [Instance]) -> [Instance] {
            let all = instances.filter { $0.isRegistered(at: node.address) }
            return (includesOtherZones ? all.filter { $0.zone != zone } : [])
                + all.filter { $0.zone == zone }
        }
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        switch (outcome, self) {
        case (.apps(let views, _), _):
            let instances = views.flatMap(\.zones).flatMap(\.rows).map(\.instance)
            return write(instances, views.first?.latest ?? 0, to: &body)
        case (.catalog(let view), .services(let scope, _)),
            (.catalog(let view), .checks(let scope, _)):
            return try body.respond(from: MachineIndex.self, MachineNames(), of: view) {
                index, body in
                let own = index.instances.instances(named: scope.node.address)
                let isAllowed = body.allows(work: own.reduce(0) { $0 + $1.byteCount })
                return write(isAllowed ? own : [], view.latest, to: &body)
            }
        default: return StatusEncoder().encode(outcome, into: &body)
        }
    }

    private func write(_ instances: [Instance], _ latest: Int64, to body: inout ResponseBody)
        -> ResponseHead
    {
        func entry(_ instance: Instance) -> ConsulEntry? { ConsulEntry(instance) }
        func health(_ instances: [Instance], _ scope: Scope) -> [ServiceHealth] {
            instances.compactMap { each in entry(each).map { ServiceHealth(each, $0, scope) } }
        }
        switch self {
        case .service(let key):
            let service = instances.first { $0.key == key }.flatMap(entry)?.service
            return Self.write(service: service, latest, to: &body)
        case .services(let scope, let filter):
            return Self.write(mapOf: scope.own(among: instances), filter, to: &body) {
                entry($0).map { [($0.service.id, $0.service.agentValue)] } ?? []
            }
        case .checks(let scope, let filter):
            let own = scope.own(among: instances)
            return Self.write(mapOf: own, filter, to: &body) {
                Self.checks($0, entry($0), scope)
            }
        case .health(let key, let scope, let isText):
            let all = health(instances.filter { $0.key == key }, scope)
            return ServiceHealth.write(
                all, all.first?.value ?? ServiceHealth.unknown, isText, &body)
        case .healthOfName(let scope, let isText):
            let all = health(scope.own(among: instances), scope)
            return ServiceHealth.write(all, .list(all.map(\.value)), isText, &body)
        }
    }

    private static func write(
        mapOf instances: [Instance], _ filter: Filter?, to body: inout ResponseBody,
        members: (Instance) -> [(String, ConsulValue)]
    ) -> ResponseHead {
        let sieve = Sieve(filter, instanceCount: instances.count)
        var byID: [String: ConsulValue] = [:]
        for (id, value) in instances.flatMap(members) {
            byID[id] = sieve.admits(value) ? value : nil
        }
        ConsulValue.map(byID).append(to: &body.bytes)
        return sieve.refusal(replacing: &body)
            ?? ResponseHead(status: 200, contentType: ConsulList.contentType)
    }

    private static func checks(_ instance: Instance, _ entry: ConsulEntry?, _ scope: Scope)
        -> [(String, ConsulValue)]
    {
        let isOwnRecord = instance.key.isOfMachine && ConsulNode(of: instance)?.isExternal != true
        return (isOwnRecord ? ListedCheck.all(ofRecord: instance) : entry?.checks ?? []).map {
            ($0.id, $0.value(on: scope.node.name, of: entry?.service))
        }
    }

    private static func write(
        service: ConsulEntry.Service?, _ latest: Int64, to body: inout ResponseBody
    )
        -> ResponseHead
    {
        guard let value = service?.agentValue else {
            return StatusEncoder().encode(.notFound(), into: &body)
        }
        let hash = String(value.digest, radix: 16)
        body.append(value.adding(["ContentHash": .text(hash)]))
        return ResponseHead(
            status: 200, contentType: ConsulList.contentType,
            headers: [("X-Consul-Contenthash", hash)],
            version: ListVersion(latest: latest, digest: value.digest, index: 0))
    }
}

/// `agent/health/service`, which load balancers judge by its status.
struct ServiceHealth {
    private enum Status: Int { case passing, warning, critical, maintenance }

    static var unknown: ConsulValue {
        .record(["AggregatedStatus": .text("critical"), "Service": .null, "Checks": .null])
    }

    private let status: Status
    fileprivate let value: ConsulValue

    fileprivate init(_ instance: Instance, _ entry: ConsulEntry, _ scope: AgentList.Scope) {
        let checks = entry.checks + entry.machineChecks
        let worst = checks.map(\.state).max() ?? .passing
        // A drain takes the service out too, and has no check.
        status =
            checks.contains(where: \.isMaintenance)
            ? .maintenance
            : worst == .critical || instance.status != .up
                ? .critical : worst == .warning ? .warning : .passing
        let name = scope.node.name
        value = .record([
            "AggregatedStatus": .text("\(status)"), "Service": entry.service.agentValue,
            "Checks": .list(
                entry.checks.map { $0.value(on: name, of: entry.service) }
                    + entry.machineChecks.map { $0.value(on: name, of: nil) }),
        ])
    }

    fileprivate static func write(
        _ all: [ServiceHealth], _ value: ConsulValue, _ isText: Bool, _ body: inout ResponseBody
    ) -> ResponseHead {
        let worst = all.map(\.status).max { $0.rawValue < $1.rawValue }
        let status =
            switch worst {
            case nil: 404
            case .passing: 200
            case .warning: 429
            case .critical, .maintenance: 503
            }
        guard isText else {
            body.append(value)
            return ResponseHead(status: status, contentType: ConsulList.contentType)
        }
        body.bytes += (worst.map { "\($0)" } ?? "the service is not found").utf8
        return ResponseHead(status: status, contentType: ResponseHead.text)
    }
}
