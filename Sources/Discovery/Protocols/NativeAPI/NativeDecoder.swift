internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
package import DiscoveryProtocolKit
package import DiscoveryWire

/// Decodes the requests of one loop, and keeps its buffers between them.
package final class NativeDecoder {
    private var reader: RequestReader
    private let peers: AnyEncoder
    private let allNodes: AnyEncoder
    private let balancers = EncoderPool()

    package init(_ context: ProtocolContext, shape: InstancesShape = .byZone) {
        reader = RequestReader(settings: context.wire, shape: shape)
        peers = AnyEncoder(PeerEncoder(context, statesCluster: false))
        allNodes = AnyEncoder(PeerEncoder(context, statesCluster: true))
    }

    package func route(_ route: Route, at path: String) -> HTTPRoute {
        let encoder =
            switch route {
            case .nodes, .exchange: peers
            default: NativeEncoder.shared(for: .plain)
            }
        var served = HTTPRoute(
            route.name, [route.isPost ? .post : .get], path, route.kind, encoder: encoder
        ) {
            [self] request, _, batch throws(Rejection) in
            try decode(request, route, into: &batch)
        }
        (served.warnsOfPassword, served.native) = (true, route)
        return served
    }

    private func decode(_ request: borrowing Request, _ route: Route, into batch: inout Batch)
        throws(Rejection) -> Decoded
    {
        if route == .exchange, request.isGzipped {
            let (body, query) = (
                try CompressedExchange.unpack(request.withBody { $0.copied }), [UInt8]()
            )
            let (operation, _) = try reader.read(
                route: route, query: query.span, body: body.span, contentType: nil, holdHeader: nil,
                into: &batch)
            return .operation(operation)
        }
        let isPost = route.isPost
        var wait: RequestReader.Wait?
        if route.mayWait, let seconds = request.preferences.waitSeconds {
            wait = .init(seconds: seconds, known: request.knownTimestamp)
        }
        return try request.withTarget { _, query throws(Rejection) in
            try request.withBody { body throws(Rejection) in
                // The reader needs only one of the two headers, and ignores the other.
                try request.withHeader(isPost ? "Content-Type" : "x1-bmspy-timeout") {
                    header throws(Rejection) in
                    let (operation, format) = try reader.read(
                        route: route, query: query, body: body, contentType: header,
                        holdHeader: header, wait: wait, into: &batch)
                    if route == .nodes, case .nodes(ofAllZones: true) = operation {
                        return .operation(operation, allNodes)
                    }
                    return .operation(operation, encoder(format, for: request))
                }
            }
        }
    }

    /// Nil: that of the route.
    private func encoder(_ format: ResponseFormat, for request: borrowing Request) -> AnyEncoder? {
        switch format {
        case .plain: nil
        case .balance: balancers.shared(NativeEncoder(format: format))
        case .poll where Self.hasPassword(request), .polls where Self.hasPassword(request),
            .deltas where Self.hasPassword(request):
            AnyEncoder(
                NativeEncoder(
                    format: format, hidesNodeAddresses: true,
                    readsEitherShape: request.isOfBlademaster))
        case .polls where request.isOfBlademaster: NativeEncoder.blademasterPolls
        default: NativeEncoder.shared(for: format)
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
