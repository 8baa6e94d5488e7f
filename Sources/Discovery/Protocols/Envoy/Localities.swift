internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit

/// Endpoints of one zone, and for gRPC of one weight.
///
/// Envoy obeys the weights of endpoints, and gRPC only those of localities. gRPC dials all
/// endpoints of a renamed locality again, so the name has the instances' own weight, and nothing
/// that depends on other instances or on a percentage. An instance whose weight a split or a
/// warm-up changes apart from the others has a locality to itself.
struct Locality {
    struct Endpoint {
        let instance: Instance
        /// An IP address, as its shortest literal.
        fileprivate(set) var host: String
        /// Whether the instance has registered a host name instead.
        fileprivate let isNamed: Bool
        let port: UInt16
        /// The weight that the instance has registered.
        fileprivate var ownWeight: Int64
        /// The final weight.
        fileprivate(set) var weight: Int64

        var resolvedHash: UInt64 { isNamed ? ByteHash.common.wide(host.utf8.span) : 0 }
        var hostname: ArraySlice<UInt8> { instance.key.packed[instance.key.hostname.range] }
        fileprivate var zone: ArraySlice<UInt8> { instance.key.packed[instance.key.zone.range] }
    }

    let region: String
    let zone: String
    let subZone: String
    /// 0: what `balance` gives. 1: where calls go if all of those refuse.
    let priority: Int
    fileprivate(set) var endpoints: [Endpoint] = []

    var totalWeight: Int64 { endpoints.reduce(0) { $0 + $1.weight } }
}

/// Chooses the endpoints of a caller.
struct EndpointChoice: Hashable {
    struct Assignment {
        fileprivate(set) var localities: [Locality] = []
        /// A hash of the addresses that host names have led to; 0 if there are none.
        fileprivate(set) var addresses: UInt64 = 0
        fileprivate var isSettled = true
        fileprivate var hasUndecidedName = false

        /// Whether a client should keep the endpoints that it has: this node has only begun to
        /// resolve the app's host names, or its resolver has left the app without an endpoint.
        var isHeldBack: Bool { !isSettled || (hasUndecidedName && localities.isEmpty) }
    }

    private typealias Endpoint = Locality.Endpoint
    private typealias ByZone = [[Endpoint]]

    private struct Socket: Hashable {
        let host: String
        let port: UInt16
    }

    private enum SubZone: Hashable {
        case wholeZone
        case weight(Int64)
        case socket(Socket)

        var name: String {
            switch self {
            case .wholeZone: ""
            case .weight(let weight): "\(weight)"
            case .socket(let socket): "\(socket.host) \(socket.port)"
            }
        }
    }

    let zone: [UInt8]
    let use: AddressUse
    var hosts = ResolvedHosts()
    /// Whether the caller is on this machine. No other caller is sent the loopback address of a
    /// name.
    var isLocal = false
    var isForGRPC = false

    /// No address comes twice, no weight is 0, and the sum of a priority fits into 32 bits. gRPC
    /// would refuse the whole list for any of these.
    func assignment(of view: AppView) -> Assignment {
        var assignment = Assignment()
        let usable = endpoints(of: view, &assignment) { $0.status == .up }
        let priorities =
            usable.allSatisfy(\.isEmpty)
            ? [excluded(in: view, &assignment)] : prioritize(usable, of: view)
        assignment.localities = Self.merge(priorities).enumerated().flatMap { priority, zones in
            let divisor = zones.joined().reduce(0) { $0 + $1.weight } / Int64(Int32.max) + 1
            return zones.flatMap { group($0, priority: priority, dividingWeightsBy: divisor) }
        }
        return assignment
    }

    /// One host name would make a client refuse the whole list. So a name gives way to its first
    /// address, or is left out.
    private func endpoints(
        of view: AppView, _ assignment: inout Assignment, where isWanted: (Instance) -> Bool
    ) -> ByZone {
        let all = view.zones.map {
            $0.instances.compactMap { isWanted($0) ? endpoint(of: $0) : nil }
        }
        let names = Set(all.joined().lazy.filter(\.isNamed).map(\.host))
        if names.isEmpty { return all }
        let known = hosts.lookUp(names, of: view.app)
        assignment.isSettled = known.isSettled
        if names.contains(where: { known.addresses[$0] == nil }) {
            assignment.hasUndecidedName = true
        }
        let resolved: ByZone = all.map { zone in
            zone.compactMap { endpoint in
                guard endpoint.isNamed else { return endpoint }
                guard
                    let address = known.addresses[endpoint.host]?.first(where: {
                        isLocal || !$0.isLoopback
                    })
                else { return nil }
                var endpoint = endpoint
                endpoint.host = address.description
                return endpoint
            }
        }
        assignment.addresses = resolved.joined().filter(\.isNamed).reduce(0) {
            ByteHash.join($0, $1.resolvedHash)
        }
        return resolved
    }

    /// Priority 0 has the zones that `balance` uses. Priority 1 has the other zones, unless the
    /// schedule gives them a share of 0.
    private func prioritize(_ usable: ByZone, of view: AppView) -> [ByZone] {
        // Only a weight that was cut has to be read again.
        let weights = usable.map {
            $0.map { $0.weight < Balancing.weightMax ? $0.weight : $0.instance.weight }
        }
        let finals = view.balance(weights, for: zone).finals
        let shares = view.schedule?.rules.first { $0.caller == zone }?.shares ?? []
        var (first, second): (ByZone, ByZone) = ([], [])
        for (index, weights) in finals.enumerated() {
            if weights.contains(where: { $0 > 0 }) {
                var endpoints = usable[index]
                for position in weights.indices { endpoints[position].weight = weights[position] }
                endpoints.removeAll { $0.weight <= 0 }
                first.append(endpoints)
            } else if !shares.contains(where: {
                $0.weight == 0 && $0.zone == view.zones[index].name
            }) {
                second.append(usable[index])
            }
        }
        return [first, second]
    }

    /// A caller that can use none of the remaining instances is exempt from the traffic rules, as
    /// an app is that has no other instance. Evacuated instances go before a version with 0 %.
    private func excluded(in view: AppView, _ assignment: inout Assignment) -> ByZone {
        let all = endpoints(of: view, &assignment) { $0.standing == .healthy }
        let evacuated = all.map { $0.filter { $0.instance.exclusion?.isOfSplit != true } }
        return evacuated.allSatisfy(\.isEmpty) ? all : evacuated
    }

    /// An instance with an IP address depends on no name server.
    private func endpoint(of instance: Instance) -> Endpoint? {
        let addresses = InstanceAddresses(of: instance.content)
        let literal = addresses.best(for: use, where: \.isIP)
        guard
            let address = literal
                ?? addresses.best(for: use, where: { $0.host.utf8.allSatisfy(HostName.isNameByte) })
        else { return nil }
        // An IPv4 address has only one spelling.
        let isIPv6 = address.host.utf8.span.has(":")
        guard let host = isIPv6 ? IPAddress(address.host)?.description : address.host else {
            return nil
        }
        let own = instance.ownWeight
        return Endpoint(
            instance: instance, host: host, isNamed: literal == nil, port: address.port,
            ownWeight: min(own, Balancing.weightMax),
            weight: min(instance.shapedWeight?.value ?? own, Balancing.weightMax))
    }

    /// An address stays in its first priority, and gets the weights of all its instances there, as
    /// it does from a client of `balance`.
    private static func merge(_ priorities: [ByZone]) -> [ByZone] {
        var places = [Socket: (priority: Int, zone: Int, position: Int)](
            minimumCapacity: priorities.joined().reduce(0) { $0 + $1.count })
        return priorities.enumerated().map { priority, zones in
            var merged = ByZone(repeating: [], count: zones.count)
            for (zone, endpoints) in zones.enumerated() {
                for each in endpoints {
                    let socket = Socket(host: each.host, port: each.port)
                    guard let place = places[socket] else {
                        places[socket] = (priority, zone, merged[zone].count)
                        merged[zone].append(each)
                        continue
                    }
                    guard place.priority == priority else { continue }
                    merged[place.zone][place.position].weight += each.weight
                    merged[place.zone][place.position].ownWeight += each.ownWeight
                }
            }
            return merged
        }
    }

    /// The localities of one zone.
    private func group(_ endpoints: [Endpoint], priority: Int, dividingWeightsBy divisor: Int64)
        -> [Locality]
    {
        var (localities, positions): ([Locality], [SubZone: Int]) = ([], [:])
        for var endpoint in endpoints {
            endpoint.weight = max(1, endpoint.weight / divisor)
            let subZone = subZone(of: endpoint)
            let position = positions[subZone] ?? localities.count
            if position == localities.count {
                positions[subZone] = position
                // The instances of a zone may name different regions, and any of them may be first.
                let region = isForGRPC ? [] : endpoint.instance.content.region
                localities.append(
                    Locality(
                        region: String(decoding: region, as: UTF8.self),
                        zone: String(decoding: endpoint.zone, as: UTF8.self),
                        subZone: subZone.name, priority: priority))
            }
            localities[position].endpoints.append(endpoint)
        }
        return localities
    }

    private func subZone(of endpoint: Endpoint) -> SubZone {
        guard isForGRPC else { return .wholeZone }
        return endpoint.instance.shapedWeight?.isOfBase == false
            ? .socket(Socket(host: endpoint.host, port: endpoint.port))
            : .weight(endpoint.ownWeight)
    }
}
