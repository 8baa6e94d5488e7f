internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryProtocolKit
internal import DiscoveryWire

/// The node's peers and problems.
package enum StatusQuery {
    package static func route(at path: String, in context: ProtocolContext) -> HTTPRoute {
        let encoder = AnyEncoder(Encoder(id: context.id, status: context.status))
        return HTTPRoute("status", [.get], path, .status, encoder: encoder) { _, _, _ in
            .operation(.status)
        }
    }

    private struct Encoder: ResponseEncoder {
        let id: NodeID
        let status: @Sendable (NodeFacts) -> NodeStatus

        func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
            -> ResponseHead
        {
            guard case .status(let facts) = outcome else {
                return try NativeEncoder.shared(for: .plain).base.encode(outcome, into: &body)
            }
            body.bytes += status(facts).response.utf8
            return NativeHeads.read
        }

        static func == (one: Encoder, other: Encoder) -> Bool { one.id == other.id }

        func hash(into hasher: inout Hasher) { hasher.combine(id) }
    }
}
