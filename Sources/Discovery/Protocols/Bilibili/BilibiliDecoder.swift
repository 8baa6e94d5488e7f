internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryProtocolKit
package import DiscoveryWire

/// Decodes the requests of one loop, and keeps its buffers between them.
package final class BilibiliDecoder {
    private var reader: RequestReader
    private let id: NodeID

    package init(_ context: ProtocolContext, shape: InstancesShape = .byZone) {
        reader = RequestReader(settings: context.wire, shape: shape)
        id = context.id
    }

    package func route(_ route: Route, at path: String) -> HTTPRoute {
        let encoder =
            switch route {
            case .nodes, .exchange: AnyEncoder(PeerEncoder(id))
            default: BilibiliEncoder.shared(for: .plain)
            }
        return HTTPRoute(route.name, [route.isPost ? .post : .get], path, encoder: encoder) {
            [self] request, _, batch throws(Rejection) in
            try decode(request, route, into: &batch)
        }
    }

    private func decode(_ request: borrowing Request, _ route: Route, into batch: inout Batch)
        throws(Rejection) -> Decoded
    {
        var format = ResponseFormat.plain
        let operation = try request.withTarget { _, query throws(Rejection) in
            try request.withBody { body throws(Rejection) in
                // The reader needs only one of the two headers, and ignores the other.
                let name: StaticString = route.isPost ? "Content-Type" : "x1-bmspy-timeout"
                return try request.withHeader(name) { header throws(Rejection) in
                    let read = try reader.read(
                        route: route, query: query, body: body, contentType: header,
                        holdHeader: header, into: &batch)
                    format = read.format
                    return read.operation
                }
            }
        }
        switch format {
        case .plain: return .operation(operation)
        case .poll where Self.hasPassword(request), .polls where Self.hasPassword(request):
            let encoder = BilibiliEncoder(format: format, hidesNodeAddresses: true)
            return .operation(operation, AnyEncoder(encoder))
        default: return .operation(operation, BilibiliEncoder.shared(for: format))
        }
    }

    /// Whether the client has its token in the addresses of its nodes, `x:TOKEN@host:port`.
    private static func hasPassword(_ request: borrowing Request) -> Bool {
        request.withHeader("Authorization") { value in
            guard let value else { return false }
            let scheme = Array("basic ".utf8)
            return value.count > scheme.count
                && scheme.indices.allSatisfy { value[$0] | 0x20 == scheme[$0] | 0x20 }
        }
    }
}
