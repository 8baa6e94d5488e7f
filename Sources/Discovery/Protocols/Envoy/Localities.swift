internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryShared

/// Endpoints of one zone and one weight.
///
/// gRPC obeys only the weights of localities, and Envoy by default only those of endpoints. With a
/// locality for each weight, which weighs the sum of its endpoints, both get the same shares.
struct Locality {
    struct Endpoint {
        let facts: InstanceFacts
        let host: IPAddress
        let port: UInt16
    }

    let region: String
    let zone: String
    /// 0: what `balance` gives. 1: where calls go if all of those refuse.
    let priority: Int
    /// The weight of each endpoint, and as a text the locality's `sub_zone`.
    let weight: Int64
    fileprivate(set) var endpoints: [Endpoint] = []

    var totalWeight: Int64 { weight * Int64(endpoints.count) }
}

/// Chooses the endpoints of a caller.
struct EndpointChoice: Hashable {
    enum Scheme: Hashable {
        /// An instance's first address.
        case any
        /// Its first one of gRPC, or else its first.
        case preferringGRPC
        case only(String)
    }

    private typealias Weighted = (endpoint: Locality.Endpoint, zone: [UInt8], weight: Int64)

    private struct Socket: Hashable {
        let host: IPAddress
        let port: UInt16
    }

    private struct Place: Hashable {
        let zone: [UInt8]
        let weight: Int64
    }

    let zone: [UInt8]
    let scheme: Scheme

    /// No address comes twice, no weight is 0, and the sum of a priority fits into 32 bits. gRPC
    /// would refuse the whole list for any of these.
    func localities(of view: AppView) -> [Locality] {
        var usable: [(instance: Instance, endpoint: Locality.Endpoint)] = []
        var positions: [ObjectIdentifier: Int] = [:]
        let balanced = view.balanced(for: zone) { instance in
            guard let endpoint = endpoint(of: instance) else { return false }
            positions[ObjectIdentifier(instance)] = usable.count
            usable.append((instance, endpoint))
            return true
        }
        func place(of instance: Instance) -> [UInt8] {
            Array(instance.key.packed[instance.key.zone.range])
        }
        let first = balanced.rows.compactMap { row -> Weighted? in
            positions[ObjectIdentifier(row.instance)].map {
                (usable[$0].endpoint, place(of: row.instance), row.weight)
            }
        }
        let rule = view.schedule?.rules.first { $0.caller == zone }
        let drained = (rule?.shares ?? []).filter { $0.weight == 0 }
        let taken = Set(first.map(\.zone) + drained.map(\.zone))
        let spare = usable.compactMap { instance, endpoint -> Weighted? in
            let zone = place(of: instance)
            return taken.contains(zone)
                ? nil : (endpoint, zone, min(instance.weight, Balancing.weightMax))
        }
        var seen: Set<Socket> = []
        return [first, spare].enumerated().flatMap { priority, all in
            Self.group(Self.merge(all, besides: &seen), priority: priority)
        }
    }

    /// One host name would make a client refuse the whole list.
    private func endpoint(of instance: Instance) -> Locality.Endpoint? {
        let facts = InstanceFacts(instance)
        let all = facts.addresses.filter(\.isIP)
        let address =
            switch scheme {
            case .any: all.first
            case .preferringGRPC: all.first { ["grpc", "grpcs"].contains($0.scheme) } ?? all.first
            case .only(let name): all.first { $0.scheme == name }
            }
        guard let address, let host = IPAddress(address.host) else { return nil }
        return Locality.Endpoint(facts: facts, host: host, port: address.port)
    }

    /// An address gets the weights of all its instances, as it does from a client of `balance`.
    private static func merge(_ all: [Weighted], besides seen: inout Set<Socket>) -> [Weighted] {
        var (merged, positions): ([Weighted], [Socket: Int]) = ([], [:])
        for each in all {
            let socket = Socket(host: each.endpoint.host, port: each.endpoint.port)
            if let position = positions[socket] {
                merged[position].weight += each.weight
            } else if seen.insert(socket).inserted {
                positions[socket] = merged.count
                merged.append(each)
            }
        }
        return merged
    }

    private static func group(_ all: [Weighted], priority: Int) -> [Locality] {
        let divisor = all.reduce(0) { $0 + $1.weight } / Int64(Int32.max) + 1
        var (localities, positions): ([Locality], [Place: Int]) = ([], [:])
        for (endpoint, zone, whole) in all {
            let place = Place(zone: zone, weight: max(1, whole / divisor))
            let position = positions[place] ?? localities.count
            if position == localities.count {
                positions[place] = position
                localities.append(
                    Locality(
                        region: endpoint.facts.region, zone: endpoint.facts.zone,
                        priority: priority, weight: place.weight))
            }
            localities[position].endpoints.append(endpoint)
        }
        return localities
    }
}
