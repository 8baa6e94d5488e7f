internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Searches a catalog, so the caller finds only what it may read, and the node's queue does nothing
/// for each instance.
struct SearchQuery: ResponseEncoder {
    fileprivate var search = InstanceSearch()

    static func route(in context: ProtocolContext) -> HTTPRoute {
        let plain = NativeEncoder.shared(for: .plain)
        var route = HTTPRoute("search", [.get], Route.search.path, .query, encoder: plain) {
            request, _, _ throws(Rejection) in
            let parameters = Parameters(queryOf: request)
            let env = try parameters.name("env")
            let isEverywhere = parameters.text("all_envs") == "true"
            if env.isEmpty { throw Rejection("env is required") }
            var query = SearchQuery()
            query.search.appids = Set(
                try parameters.names("appid", countMax: context.wire.limits.appsMax))
            query.search.hasCounts = parameters.text("counts") == "true"
            query.search.zone = parameters.text("zone").map { Array($0.utf8) }
            query.search.version = parameters.text("version").map { Array($0.utf8) }
            if let address = parameters.text("address") { query.search.require(address: address) }
            let states = try parameters.names("state", countMax: 64)
            try query.search.require(states: states.map { String(decoding: $0, as: UTF8.self) })
            // A search of all envs needs the right to read all apps.
            let scope: Query.Scope = isEverywhere ? .allCatalogs : .catalog(env: env)
            return .operation(.query(Query(scope)), AnyEncoder(query))
        }
        route.refusesUnknownToken = true
        return route
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        guard case .catalog(let view) = outcome else {
            return try NativeEncoder.shared(for: .plain).base.encode(outcome, into: &body)
        }
        try body.stream { out, spill throws(MemoryShortage) in
            try search.append(view, to: &out, spill)
        }
        return NativeHeads.read
    }
}
