internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The drains of one app. They come from an inspection, so the caller needs no right to other apps.
struct DrainsQuery: ResponseEncoder {
    fileprivate let app: AppKey

    static var route: HTTPRoute {
        let plain = NativeEncoder.shared(for: .plain)
        var route = HTTPRoute("drains", [.get], Route.drains.path, .drains, encoder: plain) {
            request, _, _ throws(Rejection) in
            let parameters = Parameters(queryOf: request)
            let (env, appid) = (try parameters.name("env"), try parameters.name("appid"))
            guard !env.isEmpty, !appid.isEmpty, let app = AppKey(env: env, appid: appid) else {
                return .operation(.drains)
            }
            return .operation(
                .inspect(env: env, app: app, listsApps: false), AnyEncoder(DrainsQuery(app: app)))
        }
        route.warnsOfPassword = true
        return route
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        var outcome = outcome
        if case .inspection(let inspection, _) = outcome {
            var drains = inspection.drains.filter { $0.key.app == app }
            // A caller that may read all apps gets the authors with the list of all drains anyway.
            if !inspection.showsAllApps, inspection.viewer?.seesAuthors(app) == false {
                for index in drains.indices { drains[index].drain.author = [] }
            }
            outcome = .drains(drains)
        }
        return try NativeEncoder.shared(for: .plain).base.encode(outcome, into: &body)
    }
}
