import DiscoveryCore
import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import Testing

@testable import DiscoveryServer

@Suite struct RouterTests {
    /// The name of the route and the parameters, or the code of the gateway's own response.
    private func find(_ path: String, _ method: Method = .get) -> String {
        func route(_ name: String, _ methods: [Method], _ path: String) -> HTTPRoute {
            HTTPRoute(name, methods, path, .drains, encoder: bilibili(.plain)) { _, _, _ in
                .operation(.drains)
            }
        }
        let routes =
            Route.allCases.map { route($0.name, [.get], $0.path) } + [
                route("app", [.get, .put], "/apps/{appid}"), route("delta", [.get], "/apps/delta"),
                route("host", [.delete], "/apps/{appid}/hosts/{hostname}"),
            ]
        switch Router(routes, errorHeaders: [], row: { _ in 0 }).find(method, path.utf8.span) {
        case .found(let entry, let parameters):
            return ([entry.route.name] + ["appid", "hostname"].compactMap(parameters.text))
                .joined(separator: " ")
        case .failed(let response, _): return "\(response.head.code)"
        }
    }

    @Test(arguments: Route.allCases)
    func `every route is found by its path and method`(route: Route) {
        #expect(find(route.path) == route.name)
        #expect(find(route.path, .delete) == "http-405")
    }

    @Test(arguments: [
        (Method.get, "/apps/a.b", "app a.b"), (.put, "/apps/a%2Fb+c", "app a/b+c"),
        (.get, "/apps/delta", "delta"), (.put, "/apps/delta", "app delta"),
        (.delete, "/apps/%C3%A9/hosts/..", "host é .."), (.post, "/apps/a", "http-405"),
        (.get, "/apps/", "http-404"), (.get, "/apps/a/", "http-404"),
        (.delete, "/apps//hosts/h", "http-404"), (.delete, "/apps/a/host/h", "http-404"),
    ])
    func `a parameter is one decoded segment, and gives way to a fixed path`(
        method: Method, path: String, expected: String
    ) {
        #expect(find(path, method) == expected)
    }

    @Test func `writes and exchanges are POST, reads are GET`() {
        let writes: [Route] = [
            .register, .renew, .cancel, .set, .exchange, .drain, .undrain, .schedule, .evacuate,
            .split, .warmUp, .splitUpdate, .edit,
        ]
        #expect(Route.allCases.filter(\.isPost) == writes)
    }

    @Test(arguments: [
        ("//discovery///renew", Route.renew), ("/discovery/./renew", .renew),
        ("/x/../discovery/fetch/all", .fetchAll), ("/discovery/renew/x/..", .renew),
        ("/discovery%2Frenew", .renew), ("/%64iscovery/poll", .poll), ("discovery/poll", .poll),
        ("/../../discovery/poll", .poll),
    ])
    func `a path is cleaned as a bilibili node cleans it`(path: String, route: Route) {
        #expect(find(path) == route.name)
    }

    @Test(arguments: [
        "", "/", "/discovery", "/discovery/", "/discovery/renew/", "/discovery/renew/.",
        "/discovery/renews", "/discovery/Renew", "/discovery/fetch/", "/discovery/fetch/all/",
        "/Discovery/renew", "/discovery/ren%zzew", "/discovery/renew%00", "/discovery/renew?x",
        "/discovery/%2", "/discovery/../renew", "%", "/..", "/discovery/renew+",
    ])
    func `what is no route is none`(path: String) {
        #expect(find(path) == "http-404")
    }
}
