import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    /// Instances that go out of traffic, as a stream of ADS sees them.
    @Suite(.serialized) struct ADSHealthTests {
        private typealias XDS = XDSMessages
        private let on = "envoy.enabled = true\n"

        @Test func `a killed provider leaves a stream's endpoints`() throws {
            let node = try NodeProcess(on)
            let providers = try ["a", "b"].map { try ProviderProcess($0, at: node) }
            let ads = try ADS(node)
            ads.ask(XDS.endpoints, ["demo.app"])
            #expect(try ads.next(XDS.endpoints)[2, 2, 2].all(2).count == 2)
            providers[0].kill()
            let ports = try ads.next(XDS.endpoints)[2, 2, 2].all(2).map { $0[1, 1, 1, 3].number }
            #expect(ports == [Int(providers[1].process.port)])
            #expect(try node.metric("discovery_crashes_total") == 1)
            withExtendedLifetime(providers) {}
        }

        /// Defect: the client kept the drained instance for 35 s. A lease makes the node complete.
        @Test func `a client with several apps moves, and loses only a drained last instance`()
            throws
        {
            let node = try NodeProcess(on + "registry.lease_seconds = 1")
            let lasting = ("metadata", #"{"discovery.lease":"permanent"}"#)
            #expect(try node.register("a", [("addrs", "grpc://127.0.0.2:1"), lasting]).code == 0)
            let latestOfAnotherApp = try node.latest() + 60_000_000_000
            let order = Form.key("a", [("seconds", "60"), ("reason", "test"), ("force", "true")])
            #expect(try node.post("/discovery/drain", order).code == 0)
            let ads = try ADS(node)
            ads.ask(XDS.endpoints, ["demo.app", "lacking"], version: "\(latestOfAnotherApp)")
            #expect(try ads.endpoints() == ["demo.app"])
            #expect(ads.client.next(on: ads.stream, within: 200) == nil)
        }
    }
}
