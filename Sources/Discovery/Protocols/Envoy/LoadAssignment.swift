internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// Writes what `balance` gives a caller in `zone` as a `ClusterLoadAssignment`.
///
/// A locality's weight is the sum of those of its endpoints. So the shares are right whether or not
/// Envoy balances by locality.
struct LoadAssignment: ResponseEncoder {
    /// The resource's name, exactly as Envoy has asked for it.
    let name: String
    /// Nil: an instance's first address with an IP.
    let scheme: String?
    let zone: [UInt8]
    /// The version that Envoy has; 0 if none.
    let known: Int64

    private static let head = ResponseHead(status: 200, contentType: "application/json")

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        guard case .apps(let views, _) = outcome, let view = views.first else {
            return StatusEncoder().encode(outcome, into: &body)
        }
        // Envoy would apply the same list again.
        if known > 0, view.latest == known {
            return StatusEncoder().encode(.unchanged, into: &body)
        }
        let rows = view.balanced(for: zone) { address(of: InstanceFacts($0)) != nil }.rows
        // Envoy refuses weights whose sum does not fit into 32 bits.
        let divisor = rows.reduce(0) { $0 + $1.weight } / Int64(Int32.max) + 1
        var localities: [Locality] = []
        for row in rows {
            let facts = InstanceFacts(row.instance)
            guard let address = address(of: facts) else { continue }
            if localities.last?.locality["zone"] != facts.zone {
                localities.append(Locality(locality: ["region": facts.region, "zone": facts.zone]))
            }
            localities[localities.count - 1].add(facts, at: address, max(1, row.weight / divisor))
        }
        body.append(
            json: DiscoveryResponse(
                versionInfo: "\(view.latest)",
                resources: [Resource(clusterName: name, endpoints: localities)]))
        return Self.head
    }

    /// One host name would make Envoy refuse the whole list.
    private func address(of facts: InstanceFacts) -> InstanceFacts.Address? {
        facts.addresses.first { $0.isIP && (scheme == nil || $0.scheme == scheme) }
    }
}

private struct DiscoveryResponse: Encodable {
    let versionInfo: String
    let resources: [Resource]
    let typeUrl = Resource.typeURL
}

private struct Resource: Encodable {
    static let typeURL = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"

    let type = Self.typeURL
    let clusterName: String
    let endpoints: [Locality]

    enum CodingKeys: String, CodingKey {
        case type = "@type"
        case clusterName, endpoints
    }
}

private struct Locality: Encodable {
    struct SocketAddress: Encodable {
        let address: String
        let portValue: UInt16
    }

    struct Endpoint: Encodable {
        let hostname: String
        let address: [String: SocketAddress]
    }

    struct Member: Encodable {
        let endpoint: Endpoint
        let healthStatus = "HEALTHY"
        let loadBalancingWeight: Int64
        let metadata: [String: [String: [String: String]]]
    }

    let locality: [String: String]
    private var loadBalancingWeight: Int64 = 0
    private var lbEndpoints: [Member] = []

    init(locality: [String: String]) { self.locality = locality }

    /// The metadata goes where Envoy's subsets look for it.
    mutating func add(_ facts: InstanceFacts, at address: InstanceFacts.Address, _ weight: Int64) {
        let socket = SocketAddress(address: address.host, portValue: address.port)
        loadBalancingWeight += weight
        lbEndpoints.append(
            Member(
                endpoint: Endpoint(hostname: facts.hostname, address: ["socketAddress": socket]),
                loadBalancingWeight: weight,
                metadata: ["filterMetadata": ["envoy.lb": Dictionary(facts.metadata) { $1 }]]))
    }
}
