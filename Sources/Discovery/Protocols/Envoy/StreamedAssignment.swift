internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Writes the endpoints of a caller as a `ClusterLoadAssignment` in Protocol Buffers.
struct StreamedAssignment: ResponseEncoder {
    /// The resource's name, exactly as the client has asked for it.
    let name: [UInt8]
    let choice: EndpointChoice

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        guard case .apps(let views, _) = outcome, let view = views.first else {
            return StatusEncoder().encode(outcome, into: &body)
        }
        let assignment = choice.assignment(of: view)
        if assignment.isHeldBack { return ResponseHead(resourcesOf: view.latest, digest: 0) }
        var bytes: [UInt8] = []
        bytes.append(resource: .endpoints) { out in
            out.append(XDS.Assignment.cluster, bytes: name)
            for locality in assignment.localities {
                out.append(XDS.Assignment.localities) { write(locality, to: &$0) }
            }
        }
        body.bytes += bytes
        return ResponseHead(resourcesOf: view.latest, digest: ByteHash.common.wide(bytes.span))
    }

    private func write(_ locality: Locality, to out: inout [UInt8]) {
        out.append(XDS.Group.locality) {
            $0.append(XDS.Locality.region, bytes: locality.region.utf8)
            $0.append(XDS.Locality.zone, bytes: locality.zone.utf8)
            $0.append(XDS.Locality.subZone, bytes: locality.subZone.utf8)
        }
        for endpoint in locality.endpoints {
            out.append(XDS.Group.members) { write(endpoint, to: &$0) }
        }
        out.append(XDS.Group.weight) {
            $0.append(XDS.Wrapper.value, varint: UInt64(locality.totalWeight))
        }
        out.append(XDS.Group.priority, varint: UInt64(locality.priority))
    }

    private func write(_ endpoint: Locality.Endpoint, to out: inout [UInt8]) {
        out.append(XDS.Member.endpoint) {
            $0.append(XDS.Endpoint.address) {
                $0.append(XDS.Address.socket) {
                    $0.append(XDS.SocketAddress.host, bytes: endpoint.host.utf8)
                    $0.append(XDS.SocketAddress.port, varint: UInt64(endpoint.port))
                }
            }
            if choice.isForGRPC {
                let name = Self.incarnation(of: endpoint.instance)
                $0.append(XDS.Endpoint.hostname, bytes: name.utf8)
            } else {
                $0.append(XDS.Endpoint.hostname, bytes: endpoint.hostname)
            }
        }
        let healthy: UInt64 = 1
        out.append(XDS.Member.health, varint: healthy)
        out.append(XDS.Member.weight) {
            $0.append(XDS.Wrapper.value, varint: UInt64(endpoint.weight))
        }
        // gRPC has no use for metadata, and takes at most 4 MiB in a message.
        let metadata = choice.isForGRPC ? [] : endpoint.instance.content.userMetadata
        if metadata.isEmpty { return }
        out.append(XDS.Member.metadata) {
            Self.write(LoadAssignment.metadataNamespace, to: &$0) { entries in
                for (key, value) in metadata {
                    Self.write(key, to: &entries) { $0.append(XDS.Value.text) { $0 += value.utf8 } }
                }
            }
        }
    }

    /// A name that changes when the instance registers or recovers, and is the same at all nodes.
    ///
    /// gRPC's C core keeps a removed locality for 15 minutes, and goes on dialling its endpoints
    /// with a back-off of up to two minutes. An endpoint that returns shares that subchannel, and
    /// so its back-off, unless its `hostname` differs: that is part of a subchannel's key.
    private static func incarnation(of instance: Instance) -> String {
        let time = max(instance.registered, instance.conditions.health?.since.time ?? .epoch)
        return String(time.milliseconds, radix: 36)
    }

    /// An entry of a map.
    private static func write(
        _ key: String, to out: inout [UInt8], value: (inout [UInt8]) -> Void
    ) {
        out.append(XDS.Map.entries) {
            $0.append(XDS.MapEntry.key, bytes: key.utf8)
            $0.append(XDS.MapEntry.value, value)
        }
    }
}
