internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryShared

/// Writes the endpoints of a caller as a `ClusterLoadAssignment` in JSON, for EDS over REST.
struct LoadAssignment: ResponseEncoder {
    /// Where Envoy's subsets look for metadata.
    static let metadataNamespace = "envoy.lb"

    /// The resource's name, exactly as Envoy has asked for it.
    let name: String
    let choice: EndpointChoice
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
        let groups = choice.localities(of: view).map(Group.init)
        body.append(
            json: DiscoveryResponse(
                versionInfo: "\(view.latest)",
                resources: [Resource(clusterName: name, endpoints: groups)]))
        return Self.head
    }
}

private struct DiscoveryResponse: Encodable {
    let versionInfo: String
    let resources: [Resource]
    let typeUrl = XDS.Kind.endpoints.typeURL
}

private struct Resource: Encodable {
    let type = XDS.Kind.endpoints.typeURL
    let clusterName: String
    let endpoints: [Group]

    enum CodingKeys: String, CodingKey {
        case type = "@type"
        case clusterName, endpoints
    }
}

private struct Group: Encodable {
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
    let priority: Int
    let loadBalancingWeight: Int64
    let lbEndpoints: [Member]

    init(_ group: Locality) {
        locality = ["region": group.region, "zone": group.zone]
        (priority, loadBalancingWeight) = (group.priority, group.totalWeight)
        lbEndpoints = group.endpoints.map { each in
            let socket = SocketAddress(address: each.host, portValue: each.port)
            let metadata = Dictionary(each.instance.content.userMetadata) { $1 }
            return Member(
                endpoint: Endpoint(
                    hostname: String(decoding: each.hostname, as: UTF8.self),
                    address: ["socketAddress": socket]),
                loadBalancingWeight: each.weight,
                metadata: ["filterMetadata": [LoadAssignment.metadataNamespace: metadata]])
        }
    }
}
