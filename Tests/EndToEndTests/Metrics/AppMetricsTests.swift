import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    @Suite(.serialized) struct AppMetricsTests {
        private func lines(_ node: NodeProcess, of app: String = "demo.app") throws -> [String] {
            let page = try node.adminPage("/metrics/apps").text
            _ = try Metrics(page)
            return page.split(separator: "\n").filter { $0.contains(app) }.map(String.init)
        }

        @Test func `an app has its states and its consumers, and stays at 0`() throws {
            let node = try NodeProcess()
            #expect(try node.hostnames() == [] && lines(node) == [])
            let provider = try ProviderProcess("h1", at: node)
            #expect(try node.register("h2").code == 0)
            provider.kill()
            let expected = [
                #"discovery_app_consumers{env="dev",app="demo.app"} 1"#,
                #"discovery_app_instances{env="dev",app="demo.app",state="failing"} 1"#,
                #"discovery_app_instances{env="dev",app="demo.app",state="serving"} 1"#,
            ]
            #expect(try eventually { try lines(node) == expected })
            for host in ["h1", "h2"] { #expect(try node.cancel(host).code == 0) }
            #expect(
                try lines(node) == [
                    expected[0],
                    #"discovery_app_instances{env="dev",app="demo.app",state="serving"} 0"#,
                ])
        }

        @Test func `a name stays text`() throws {
            let node = try NodeProcess()
            #expect(try node.register("h1", [("appid", #"odd"} 1 \n"#)]).code == 0)
            #expect(try lines(node, of: "odd").last?.contains(#"app="odd\"} 1 \\n",state"#) == true)
        }

        @Test func `the limit cuts the largest prefix`() throws {
            let node = try NodeProcess("[metrics]\napps_max = 10\n")
            for app in (0..<30).map({ "flood.\($0)" }) + ["shop.a", "shop.b"] {
                #expect(try node.register("h1", [("appid", app)]).code == 0)
            }
            #expect(try lines(node, of: "shop.").count == 4)
            #expect(try lines(node, of: "unlisted").last == "discovery_apps_unlisted 23")
        }

        @Test func `a node that is not ready gives no figures`() throws {
            let node = try NodeProcess("enableprotect = true\n")
            #expect(try node.adminPage("/metrics/apps").status == 503)
        }
    }
}
