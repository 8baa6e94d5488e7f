internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryShared

/// Endpoints of one zone, and for gRPC of one weight.
///
/// Envoy obeys the weights of endpoints, and gRPC only those of localities. gRPC dials all
/// endpoints of a renamed locality again, so the name has the instances' own weight, and nothing
/// that depends on other instances or on a percentage. An instance whose weight a split or a
/// warm-up changes apart from the others has a locality to itself.
struct Locality {
    struct Endpoint {
        let instance: Instance
        let facts: InstanceFacts
        let host: IPAddress
        let port: UInt16
        /// The weight that the instance has registered.
        fileprivate var ownWeight: Int64
        /// The final weight.
        fileprivate(set) var weight: Int64

        fileprivate var subZoneForGRPC: String {
            instance.shapedWeight?.isOfBase == false ? "\(host) \(port)" : "\(ownWeight)"
        }

        fileprivate var zone: [UInt8] { Array(instance.key.packed[instance.key.zone.range]) }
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
    private typealias Endpoint = Locality.Endpoint

    private struct Socket: Hashable {
        let host: IPAddress
        let port: UInt16
    }

    private struct Place: Hashable {
        let zone: [UInt8]
        let subZone: String
    }

    let zone: [UInt8]
    let use: AddressUse
    var isForGRPC = false

    /// No address comes twice, no weight is 0, and the sum of a priority fits into 32 bits. gRPC
    /// would refuse the whole list for any of these.
    func localities(of view: AppView) -> [Locality] {
        var usable: [Endpoint] = []
        var positions: [ObjectIdentifier: Int] = [:]
        let balanced = view.balanced(for: zone) { instance in
            guard let endpoint = endpoint(of: instance) else { return false }
            positions[ObjectIdentifier(instance)] = usable.count
            usable.append(endpoint)
            return true
        }
        let first = balanced.rows.compactMap { row in
            positions[ObjectIdentifier(row.instance)].map { position in
                var endpoint = usable[position]
                endpoint.weight = row.weight
                return endpoint
            }
        }
        let rule = view.schedule?.rules.first { $0.caller == zone }
        let drained = (rule?.shares ?? []).filter { $0.weight == 0 }
        let taken = Set(first.map(\.zone) + drained.map(\.zone))
        let priorities =
            usable.isEmpty
            ? [excluded(in: view)] : [first, usable.filter { !taken.contains($0.zone) }]
        var seen: Set<Socket> = []
        return priorities.enumerated().flatMap { priority, all in
            group(Self.merge(all, besides: &seen), priority: priority)
        }
    }

    /// A caller that can use none of the remaining instances is exempt from the traffic rules, as
    /// an app is that has no other instance. Evacuated instances go before a version with 0 %.
    private func excluded(in view: AppView) -> [Endpoint] {
        let all = view.zones.flatMap(\.blocks).flatMap { block in
            (0..<block.count).map { block[$0] }
        }
        .filter { $0.standing == .healthy }.compactMap(endpoint)
        let evacuated = all.filter { $0.instance.exclusion?.isOfSplit != true }
        return evacuated.isEmpty ? all : evacuated
    }

    /// One host name would make a client refuse the whole list.
    private func endpoint(of instance: Instance) -> Endpoint? {
        let facts = InstanceFacts(instance)
        guard let address = facts.addresses.best(for: use, where: \.isIP),
            let host = IPAddress(address.host)
        else { return nil }
        return Endpoint(
            instance: instance, facts: facts, host: host, port: address.port,
            ownWeight: min(instance.ownWeight, Balancing.weightMax),
            weight: min(instance.weight, Balancing.weightMax))
    }

    /// An address gets the weights of all its instances, as it does from a client of `balance`.
    private static func merge(_ all: [Endpoint], besides seen: inout Set<Socket>) -> [Endpoint] {
        var (merged, positions): ([Endpoint], [Socket: Int]) = ([], [:])
        for each in all {
            let socket = Socket(host: each.host, port: each.port)
            if let position = positions[socket] {
                merged[position].weight += each.weight
                merged[position].ownWeight += each.ownWeight
            } else if seen.insert(socket).inserted {
                positions[socket] = merged.count
                merged.append(each)
            }
        }
        return merged
    }

    private func group(_ all: [Endpoint], priority: Int) -> [Locality] {
        let divisor = all.reduce(0) { $0 + $1.weight } / Int64(Int32.max) + 1
        var (localities, positions): ([Locality], [Place: Int]) = ([], [:])
        for var endpoint in all {
            endpoint.weight = max(1, endpoint.weight / divisor)
            let place = Place(
                zone: endpoint.zone, subZone: isForGRPC ? endpoint.subZoneForGRPC : "")
            let position = positions[place] ?? localities.count
            if position == localities.count {
                positions[place] = position
                // The instances of a zone may name different regions, and any of them may be first.
                localities.append(
                    Locality(
                        region: isForGRPC ? "" : endpoint.facts.region, zone: endpoint.facts.zone,
                        subZone: place.subZone, priority: priority))
            }
            localities[position].endpoints.append(endpoint)
        }
        return localities
    }
}
