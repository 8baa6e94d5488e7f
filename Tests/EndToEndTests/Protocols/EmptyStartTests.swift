import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Defect: a node that had started empty made Eureka's clients drop all their instances.
    @Suite(.serialized) struct EmptyStartTests {
        private static let nativeReads = [
            "/discovery/fetch?env=dev&appid=demo.app&status=1",
            "/discovery/fetchs?env=dev&appid=demo.app&status=1",
            "/discovery/poll?env=dev&appid=demo.app&latest_timestamp=0",
            "/discovery/balance?env=dev&appid=demo.app&zone=sh001",
        ]
        private static let appReads = [
            "/v1/health/service/demo.app", "/eureka/apps/DEMO.APP",
            "/prometheus/targets?env=dev&appid=demo.app",
        ]
        private static let wholeReads = [
            "/eureka/apps", "/eureka/vips/demo.app", "/prometheus/targets?env=dev",
            "/v1/health/state/any", "/discovery/fetch/all",
        ]
        private static let names = "/v1/catalog/services"

        /// The reads that the node refuses, each as its protocol does it.
        private func refused(by node: NodeProcess) throws -> Set<String> {
            let targets = Self.nativeReads + Self.appReads + Self.wholeReads + [Self.names]
            var refused = try targets.filter { target in
                let reply = try node.get(target)
                return try target.hasPrefix("/discovery/")
                    ? reply.code == -500 : reply.status == 503
            }
            let envoy = try node.post(
                "/v3/discovery:endpoints", #"{"resource_names":["demo.app"]}"#)
            if envoy.status == 503 { refused.append("Envoy") }
            let serverFailure = 2
            if try DNSClient(node).ask("demo.app.app.discovery", .srv).code == serverFailure {
                refused.append("DNS")
            }
            return Set(refused)
        }

        @Test func `a client with a list from before the start gets none, and only that client`()
            throws
        {
            let before = try NodeProcess(NodeProcess.foreignProtocols)
            #expect(try before.register("h1").code == 0)
            let latest = try before.get(Self.nativeReads[0]).json["data"]["latest_timestamp"].int
            let list = try before.get("/v1/health/service/demo.app")
            let index = try #require(list.header("X-Consul-Index"))
            #expect(before.stop(SIGKILL) != .none)

            let node = try NodeProcess(NodeProcess.foreignProtocols)
            #expect(try node.register("h2").code == 0 && node.problems() == [])
            let poll = "/discovery/polls?env=dev&appid=demo.app&latest_timestamp=\(latest)"
            #expect(try node.get(poll, ["x1-bmspy-timeout: 100"]).code == -304)
            #expect(try node.get("/eureka/apps/delta", ["User-Agent: other"]).status == 503)
            let blocking = try node.get("/v1/health/service/demo.app?index=\(index)&wait=10ms")
            #expect(blocking.status == 503 && blocking.text.contains(" s more withholds "))
            let body = #"{"resource_names":["demo.app"],"version_info":"\#(latest)"}"#
            #expect(try node.post("/v3/discovery:endpoints", body).status == 503)
            #expect(try refused(by: node) == [])
        }

        enum Heartbeat: CaseIterable { case native, eureka, consul }

        @Test(arguments: Heartbeat.allCases)
        func `after an unknown heartbeat, only DNS gives a list that lacks instances`(
            _ heartbeat: Heartbeat
        ) throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            let short = Set(Self.appReads + Self.wholeReads + Self.nativeReads + ["Envoy"])
            // Heartbeats get the response on which their clients register again.
            switch heartbeat {
            case .native: #expect(try node.renew("h1").code == -404)
            case .eureka: #expect(try node.send("PUT", "/eureka/apps/DEMO.APP/h1").status == 404)
            case .consul: #expect(try node.agent("check/pass/service:h1").status == 500)
            }
            #expect(try refused(by: node) == (heartbeat == .consul ? [] : short.union(["DNS"])))
            let service = #"{"Name":"demo.app","ID":"h1","Check":{"TTL":"1h","Status":"passing"}}"#
            #expect(try node.send("PUT", "/v1/agent/service/register", service).status == 200)
            #expect(try refused(by: node) == short)
            #expect(try node.metric("discovery_protected", ["state": "empty_start"]) == 1)
            #expect(try node.adminPage("/readyz").status == 200)
            let status = try node.get("/discovery/status").text.lowercased()
            #expect(status.contains("registering again, such as dev/demo.app"))
        }

        /// Defect: one renewal of an unknown instance turned -404 into -500 for all native clients.
        @Test func `a native poll is refused only if it would lose a list`() throws {
            let node = try NodeProcess()
            func code(_ target: String) throws -> Int {
                try node.get("/discovery/\(target)&env=dev").code
            }
            #expect(
                try node.post("/discovery/renew", "env=dev&zone=z&appid=lost&hostname=h").code
                    == -404)
            #expect(try node.register("h1").code == 0)
            #expect(try code("poll?appid=lost&latest_timestamp=0") == -500)
            #expect(try code("poll?appid=other&latest_timestamp=0") == -404)
            #expect(try code("polls?appid=demo.app,other&latest_timestamp=0,0") == 0)
            #expect(try code("fetch?appid=other&status=1") == -404)
        }

        @Test func `an importer's read does not explain a Eureka client's call for a delta`() throws
        {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            #expect(try node.register("h1").code == 0)
            #expect(try node.get("/discovery/imported?env=dev&source=east").code == 0)
            #expect(try node.get("/eureka/apps/delta").status == 503)
        }

        @Test(arguments: [("Java", 200), ("other", 503)])
        func `Eureka's whole list explains only its reader's call for a delta`(
            caller: String, status: Int
        ) throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            #expect(try node.get("/eureka/apps", ["User-Agent: Java"]).status == 200)
            #expect(try node.get("/eureka/apps/delta", ["User-Agent: \(caller)"]).status == status)
        }

        @Test func `the clients of a new node are never refused`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            #expect(try node.eureka("e").status == 204 && node.get("/eureka/apps").status == 200)
            #expect(try node.get("/eureka/apps/delta").status == 200)
            #expect(try node.send("DELETE", "/eureka/apps/DEMO.APP/e").status == 200)
            #expect(try node.send("PUT", "/eureka/apps/DEMO.APP/e").status == 404)
            #expect(try node.agent("check/deregister/unknown").status == 200)
            #expect(try refused(by: node) == [])
        }
    }
}
