internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Writes the endpoints of a caller as a `ClusterLoadAssignment` in JSON, for EDS over REST.
struct LoadAssignment: ResponseEncoder {
    struct Version: Hashable {
        /// The timestamp of the list; 0 if Envoy has none.
        var latest: Int64 = 0
        /// See `EndpointChoice.Assignment`.
        var addresses: UInt64 = 0

        var text: String { "\(latest)" + (addresses == 0 ? "" : "-\(addresses)") }
    }

    /// Where Envoy's subsets look for metadata.
    static let metadataNamespace = "envoy.lb"

    /// The resource's name, exactly as Envoy has asked for it.
    let name: String
    let choice: EndpointChoice
    /// The version that Envoy has.
    let known: Version

    private static let head = ResponseHead(status: 200, contentType: "application/json")

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        guard case .apps(let views, _) = outcome, let view = views.first else {
            return StatusEncoder().encode(outcome, into: &body)
        }
        let assignment = choice.assignment(of: view)
        let version = Version(latest: view.latest, addresses: assignment.addresses)
        // Envoy would apply the same list again. Without a list, it has nothing to lose.
        if known.latest > 0, version == known || assignment.isHeldBack {
            return StatusEncoder().encode(.unchanged, into: &body)
        }
        let type = XDS.Kind.endpoints.typeURL
        body.bytes.append(#"{"resources":[{"@type":"\#(type)","clusterName":"#)
        body.bytes.append(quoted: name.utf8.span)
        body.bytes.append(#","endpoints":["#)
        for (index, group) in assignment.localities.enumerated() {
            if index > 0 { body.bytes.append(",") }
            try append(group, of: view.app, to: &body)
        }
        body.bytes.append(#"]}],"typeUrl":"\#(type)","versionInfo":"\#(version.text)"}"#)
        return Self.head
    }

    /// With the app, all that the endpoints of a locality follow from.
    private struct Form: ListForm {
        let choice: EndpointChoice
        let zone: String

        var byteCount: Int { choice.zone.count }
    }

    private func append(_ group: Locality, of app: AppKey, to body: inout ResponseBody)
        throws(MemoryShortage)
    {
        body.bytes.append(#"{"lbEndpoints":["#)
        let rows = group.endpoints.map {
            ListRow($0.instance, variant: UInt64($0.weight) ^ $0.resolvedHash)
        }
        var items = try body.items(of: rows, in: app, as: Form(choice: choice, zone: group.zone)) {
            (0, group.endpoints[$0].json)
        }
        try items.append(to: &body)
        body.bytes.append(#"],"loadBalancingWeight":\#(group.totalWeight),"locality":"#)
        body.bytes.append(
            JSONTree.record(["region": .text(group.region), "zone": .text(group.zone)]).json)
        body.bytes.append(#","priority":\#(group.priority)}"#)
    }
}

extension LoadAssignment.Version {
    init(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        latest = Int64(parts[0]) ?? 0
        addresses = parts.dropFirst().first.flatMap { UInt64($0) } ?? 0
    }
}

extension Locality.Endpoint {
    fileprivate var json: [UInt8] {
        let socket = JSONTree.record(["address": .text(host), "portValue": .count(Int(port))])
        let metadata = Dictionary(instance.content.userMetadata) { $1 }.mapValues(JSONTree.text)
        let filters = JSONTree.record([LoadAssignment.metadataNamespace: .record(metadata)])
        let member = JSONTree.record([
            "endpoint": .record([
                "hostname": .text(String(decoding: hostname, as: UTF8.self)),
                "address": .record(["socketAddress": socket]),
            ]),
            "healthStatus": .text("HEALTHY"), "loadBalancingWeight": .integer(weight),
            "metadata": .record(["filterMetadata": filters]),
        ])
        return Array(member.json.utf8)
    }
}
