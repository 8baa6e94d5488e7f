internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryPlatform
package import DiscoveryProtocolKit
internal import DiscoveryWire

/// xDS, the protocol of Envoy and gRPC: all resources on one gRPC stream (ADS), or endpoints alone
/// over REST, as a long poll (EDS).
package struct EnvoyProtocol: RegistryProtocol {
    package static let name = "xds"

    private let settings: ProtocolSwitch
    private var quota = ClusterQuota()

    package var listen: ServerAddress? { settings.listen }

    /// Envoy lists its extensions in each request, some 3,000 values.
    static let valuesMax = 20_000

    package init(reading settings: inout some SettingsReader) {
        self.settings = ProtocolSwitch("envoy", reading: &settings)
        settings.integer("envoy.clusters_max", &quota.clustersMax, in: ClusterQuota.range)
    }

    package func routes(in context: ProtocolContext) -> [HTTPRoute] {
        let route = HTTPRoute(
            "envoy/endpoints", [.post], "/v3/discovery:endpoints", .query,
            encoder: AnyEncoder(StatusEncoder())
        ) { request, _, batch throws(Rejection) in
            try Self.decode(request, context, &batch)
        }
        return settings.isEnabled ? [route] : []
    }

    package func streamRoutes(in context: ProtocolContext) -> [StreamRoute] {
        let defaults = AggregatedStream.Defaults(context.node, quota: quota, hosts: context.hosts)
        let path =
            "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources"
        let route = StreamRoute("envoy/ads", path) {
            AggregatedStream(defaults, isLocal: $0 == .loopback)
        }
        return settings.isEnabled ? [route] : []
    }

    private static func decode(
        _ request: borrowing Request, _ context: ProtocolContext, _ batch: inout Batch
    ) throws(Rejection) -> Decoded {
        let node = context.node
        let body = try request.withBody { body throws(Rejection) in
            try JSONTree.read(body, "the body", valuesMax: valuesMax)
        }
        // JSON for Protocol Buffers has two spellings of each name.
        let names = body["resource_names"].items + body["resourceNames"].items
        let version = body["version_info"].text + body["versionInfo"].text
        guard names.count == 1, let name = names[0].textIfAny else {
            throw Rejection("resource_names must have one name, like [ENV/]APPID[?scheme=grpc]")
        }
        let resource = try ResourceName(Array(name.utf8), env: Array(node.env.utf8))
        let locality = body["node"]["locality"]["zone"].text
        let zone = try Parameters([("zone", locality.isEmpty ? node.zone : locality)]).name("zone")
        let known = LoadAssignment.Version(version)
        let apps = batch.store(apps: [(resource.app, known.latest)])
        // A refilling node gives a client with a list from before its start 503, so that the client
        // keeps its endpoints; see `Readiness`.
        let wait = Query.Wait(
            hold: hold(request), options: [.emptyIsChange, .endsWithList, .endsAtRestart])
        var query = Query(.apps(apps), wait: wait)
        query.weightUse = .followed
        let choice = EndpointChoice(
            zone: zone, use: resource.scheme.map(AddressUse.named) ?? .any, hosts: context.hosts,
            isLocal: request.source.scope == .loopback)
        let read = Decoded.operation(
            .query(query),
            AnyEncoder(LoadAssignment(name: name, choice: choice, known: known)))
        guard let error = [body["error_detail"], body["errorDetail"]].first(where: { $0 != .null })
        else { return read }
        return .complaining("\(XDS.Kind.endpoints.rawValue): \(error["message"].text)", read)
    }

    /// Most of the time that Envoy waits for a response: a second unless it says otherwise.
    private static func hold(_ request: borrowing Request) -> TimeSpan {
        let milliseconds = request.withHeader("x-envoy-expected-rq-timeout-ms") { value -> Int32? in
            if let value { Int32(String(decoding: value.copied, as: UTF8.self)) } else { nil }
        }
        return Int64(milliseconds ?? 1_000) * TimeSpan.millisecond / 4 * 3
    }
}
