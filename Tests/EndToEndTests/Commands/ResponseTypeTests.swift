import DiscoveryWire
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The commands' types hold all that a node sends, and refuse what is something else.
    @Suite struct ResponseTypeTests {
        private static let app = "env=dev&appid=demo.app"

        /// The requests for a route, and the type of its data. None for a response without data.
        private static func calls(of route: Route) -> (forms: [String], type: any JSONCodable.Type)
        {
            switch route {
            case .register, .cancel, .set, .exchange: ([], JSONTree.self)
            case .renew: ([Form.key("a")], API.Instance.self)
            case .fetch, .poll: ([app + "&status=3"], API.App.self)
            case .fetchs: ([app + "&status=3&format=liveness"], API.Listing.self)
            case .search: ([app], API.Listing.self)
            case .polls: ([app + "&latest_timestamp=0"], JSONMap<API.App>.self)
            case .fetchAll:
                (["", "format=registered", "format=held"], JSONMap<[API.Instance]>.self)
            case .registered, .unchecked: ([app], [API.Instance].self)
            case .edit: ([Form.register("a", [("dry_run", "true")])], API.Edit.self)
            case .balance: ([app + "&zone=sh001"], API.Balance.self)
            case .nodes: ([""], [API.Node].self)
            case .status: ([""], API.Status.self)
            case .drain, .undrain:
                ([Form.key("a") + "&seconds=60&reason=disk"], API.DrainReport.self)
            case .drains: ([""], [API.Drain].self)
            case .why: ([app, app + "&hostname=failing", app + "&hostname=b"], API.Story.self)
            case .events: (["since=1h"], API.EventPage.self)
            case .consumers: ([app], API.Consumers.self)
            case .imported: (["env=dev&source=east"], API.Imported.self)
            case .schedule:
                (
                    [app + "&callers=sh001&shares=sh001=1,sh002=2", app + "&spill_over=50"],
                    API.RuleReport.self
                )
            case .evacuate:
                (
                    [
                        "zone=sh002&seconds=60&reason=power",
                        "zone=sh003&machine=c&seconds=60&reason=x",
                    ], API.RuleReport.self
                )
            case .split, .splitUpdate: ([app + "&shares=2=5&force=true"], API.RuleReport.self)
            case .warmUp: ([app + "&seconds=60"], API.RuleReport.self)
            case .rules: (["", app], API.Rules.self)
            }
        }

        @Test func `each response is the same after a round trip through its type`() throws {
            let node = try NodeProcess(NodeProcess.allowsLoopback)
            let failing =
                #"{"discovery.check":"tcp://127.0.0.1:9 initial=critical","#
                + #""discovery.source":"east"}"#
            for (host, changes) in [
                ("a", []), ("b", [("zone", "sh002")]), ("c", [("zone", "sh003")]),
                ("failing", [("metadata", failing)]),
            ] {
                try #require(try node.register(host, changes).code == 0)
            }
            try #require(
                try node.post("/discovery/drain", Form.key("failing") + "&seconds=60&reason=x").code
                    == 0)
            for route in Route.allCases {
                let (forms, type) = Self.calls(of: route)
                for form in forms {
                    let text = try
                        (route.isPost
                        ? node.post(route.path, form) : node.get("\(route.path)?\(form)")).text
                    let whole = try JSONTree.read(text.utf8.span, route.name)
                    try #require(whole["code"] == .integer(0), "\(route): \(text)")
                    let listing = JSONTree.record([
                        "data": whole["data"], "not_serving": whole["not_serving"],
                    ])
                    let sent = type == API.Listing.self ? listing : whole["data"]
                    #expect(sent != .list([]) && sent != .null, "\(route)")
                    #expect(try type.init(json: sent).tree.sorted == sent.sorted, "\(route)")
                }
            }
        }

        @Test(arguments: [#"{}"#, #"{"nodes":[],"problems":"none","more_problems":0}"#, "[]"])
        func `a response of another form is no success`(data: String) throws {
            #expect(throws: Rejection.self) {
                try API.Status(json: try JSONTree.read(data.utf8.span, "it"))
            }
            let service = try CheckedService()
            let body = #"{"code":0,"data":\#(data)}"#
            service.answer(
                "HTTP/1.1 200 OK\r\nConnection: close\r\n"
                    + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
            )
            for name in ["status", "rules", "events"] {
                #expect(try Command.run([name, "--server", service.url]).code == 3, "\(name)")
            }
        }
    }
}
