internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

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

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        guard case .apps(let views, _) = outcome, let view = views.first else {
            return StatusEncoder().encode(outcome, into: &body)
        }
        // Envoy would apply the same list again.
        if known > 0, view.latest == known {
            return StatusEncoder().encode(.unchanged, into: &body)
        }
        let type = XDS.Kind.endpoints.typeURL
        body.bytes.append(#"{"resources":[{"@type":"\#(type)","clusterName":"#)
        body.append(json: name)
        body.bytes.append(#","endpoints":["#)
        for (index, group) in choice.localities(of: view).enumerated() {
            if index > 0 { body.bytes.append(",") }
            try append(group, to: &body)
        }
        body.bytes.append(#"]}],"typeUrl":"\#(type)","versionInfo":"\#(view.latest)"}"#)
        return Self.head
    }

    private func append(_ group: Locality, to body: inout ResponseBody) throws(MemoryShortage) {
        body.bytes.append(#"{"lbEndpoints":["#)
        for (index, each) in group.endpoints.enumerated() {
            if index > 0 { body.bytes.append(",") }
            let member = Member(
                hostname: String(decoding: each.hostname, as: UTF8.self), host: each.host,
                port: each.port, weight: each.weight)
            let bytes = body.parts.part(member, of: each.instance) {
                member.json(of: each.instance)
            }
            try body.append(item: bytes)
        }
        body.bytes.append(#"],"loadBalancingWeight":\#(group.totalWeight),"locality":"#)
        body.append(json: ["region": group.region, "zone": group.zone])
        body.bytes.append(#","priority":\#(group.priority)}"#)
    }
}

private struct Member: Equatable {
    let hostname: String
    let host: String
    let port: UInt16
    let weight: Int64

    func json(of instance: Instance) -> [UInt8] {
        let socket = JSONTree.record(["address": .text(host), "portValue": .count(Int(port))])
        let metadata = Dictionary(instance.content.userMetadata) { $1 }.mapValues(JSONTree.text)
        let filters = JSONTree.record([LoadAssignment.metadataNamespace: .record(metadata)])
        let member = JSONTree.record([
            "endpoint": .record([
                "hostname": .text(hostname), "address": .record(["socketAddress": socket]),
            ]),
            "healthStatus": .text("HEALTHY"), "loadBalancingWeight": .integer(weight),
            "metadata": .record(["filterMetadata": filters]),
        ])
        return Array(member.json.utf8)
    }
}
