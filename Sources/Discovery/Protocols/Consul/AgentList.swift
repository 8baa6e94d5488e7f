internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// The agent's view of the services that were registered through it.
enum AgentList: ResponseEncoder {
    case service(InstanceKey)
    case services(of: Machine)
    case checks(of: Machine)

    struct Machine: Hashable {
        let address: String
        let zone: [UInt8]
        let includesOtherZones: Bool
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        switch (self, outcome) {
        case (.service(let key), .apps(let views, _)):
            let instances = views.flatMap(\.zones).flatMap(\.rows).map(\.instance)
            guard let entry = Self.entries(instances.filter { $0.key == key }).first else {
                return StatusEncoder().encode(.notFound(), into: &body)
            }
            body.append(json: entry.service)
        case (.services(let host), .catalog(let view)):
            let services = Self.entries(of: host, in: view).map(\.service)
            body.append(json: Dictionary(services.map { ($0.id, $0) }) { $1 })
        case (.checks(let host), .catalog(let view)):
            let checks = Self.entries(of: host, in: view).flatMap(\.checks)
            body.append(json: Dictionary(checks.map { ($0.id, $0) }) { $1 })
        default: return StatusEncoder().encode(outcome, into: &body)
        }
        return ResponseHead(status: 200, contentType: ConsulList.contentType)
    }

    /// Services of the node's zone come last, so that they win where IDs repeat.
    private static func entries(of machine: Machine, in view: CatalogView) -> [ConsulEntry] {
        let all = view.apps.flatMap(\.instances).filter { $0.isRegistered(at: machine.address) }
        let others = machine.includesOtherZones ? all.filter { $0.zone != machine.zone } : []
        return entries(others + all.filter { $0.zone == machine.zone })
    }

    private static func entries(_ instances: [Instance]) -> [ConsulEntry] {
        instances.compactMap { instance in
            let weight = instance.weight / ConsulWeights.divisor(of: [instance.weight])
            return ConsulEntry(instance, InstanceFacts(instance), weight: weight)
        }
    }
}

extension Instance {
    /// Whether a client of Consul has registered it for this host, or from it.
    func isRegistered(at host: String) -> Bool {
        ExternalIDs(content)?.hosts.contains { $0.elementsEqual(host.utf8) } ?? false
    }
}
