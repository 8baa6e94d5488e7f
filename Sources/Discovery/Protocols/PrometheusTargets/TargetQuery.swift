internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Which instances Prometheus asks for. An empty field means all.
struct TargetQuery: ResponseEncoder, ListForm {
    var env: [UInt8] = []
    var appids: [[UInt8]] = []
    var zone: [UInt8] = []
    /// The scheme of the address to scrape. Empty: the first address with http or https.
    var scheme: [UInt8] = []

    var byteCount: Int { (appids + [env, zone, scheme]).reduce(0) { $0 + $1.count + 48 } }

    init() {}

    init(_ parameters: Parameters, _ limits: WireLimits) throws(Rejection) {
        env = try parameters.name("env")
        zone = try parameters.name("zone")
        scheme = try parameters.name("scheme")
        appids = try parameters.names("appid", countMax: limits.appsMax)
    }

    /// One app in one env needs only the ACL of that app. Every other query goes through the whole
    /// registry, and so does one for the nodes, which every env has.
    func scope(in batch: inout Batch) -> Query.Scope {
        guard !env.isEmpty, appids.count == 1, appids[0] != Node.nodesAppID,
            let app = AppKey(env: env, appid: appids[0])
        else { return .allCatalogs }
        let statuses = InstanceStatus.up.mask | InstanceStatus.waiting.mask
        return .apps(batch.store(apps: [(app, 0)]), Query.Filter(statuses: statuses))
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        switch outcome {
        case .catalog(let view):
            return try body.respond(from: TargetList.self, self, of: view) {
                list, body throws(MemoryShortage) in
                body.bytes.append("[")
                try list.targets.append(to: &body)
                body.bytes.append("]")
                return Self.success
            }
        case .apps(let views, _):
            try body.stream { out, spill throws(MemoryShortage) in
                var separator = ""
                out.append("[")
                for row in views.flatMap(\.zones).flatMap(\.rows) {
                    guard let target = TargetWriter.target(row.instance, self) else { continue }
                    out.append(exchange(&separator, with: ","))
                    out += target
                    if out.count >= RegistryWriter.pieceBytes { try spill(&out) }
                }
                out.append("]")
            }
            return Self.success
        default:
            // Prometheus reads only the status. The body and the metric have the API's usual code.
            ResponseWriter.append(outcome, to: &body.bytes)
            return ResponseHead(
                status: outcome.httpStatus, contentType: ResponseHead.json,
                code: .outcome(ResponseFormat.plain.code(of: outcome)))
        }
    }

    private static let success = ResponseHead(status: 200, contentType: ResponseHead.json)
}
