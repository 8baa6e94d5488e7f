import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    /// What the registry is for, from the first registration to the last instance gone.
    @Suite(.serialized, .alsoOverTLS) struct MainJobTests {
        let node: NodeProcess

        init() throws { node = try NodeProcess("[registry]\nlease_seconds = 2\n") }

        @Test func `a consumer hears of every change while it hangs in polls`() throws {
            for host in ["a", "b"] { #expect(try node.register(host).code == 0) }
            var consumer = try Consumer(node)
            #expect(try consumer.next() == ["a", "b"])

            try consumer.hang()
            #expect(try node.register("c", [("addrs", "grpc://10.0.0.3:90")]).code == 0)
            #expect(try consumer.next() == ["a", "b", "c"])

            try consumer.hang()
            #expect(try node.post("/discovery/renew", Form.key("a")).code == 0)
            // An identical registration is no news either.
            #expect(try node.register("b").code == 0)
            #expect(consumer.client.isSilent(for: 0.05))
            let form = Form.key("b", [("status", "2")])
            #expect(try node.post("/discovery/set", form).code == 0)
            #expect(try consumer.next() == ["a", "c"])

            try consumer.hang()
            #expect(try node.post("/discovery/cancel", Form.key("a")).code == 0)
            #expect(try consumer.next() == ["c"])
            let all = "/discovery/fetch?env=dev&appid=demo.app&status=3"
            #expect(try node.get(all).json["data"].hostnames == ["b", "c"])
        }

        @Test func `a provider that stops to renew is gone after its lease`() throws {
            // A stall before the wait counts towards the lease too.
            let began = ContinuousClock.now
            for host in ["a", "b"] { #expect(try node.register(host).code == 0) }
            var consumer = try Consumer(node)
            #expect(try consumer.next() == ["a", "b"])
            try consumer.hang()
            var renewals = 0
            let waited = try seconds {
                while consumer.client.isSilent(for: 0.2) {
                    #expect(try node.post("/discovery/renew", Form.key("a")).code == 0)
                    renewals += 1
                    try #require(renewals < 40, "nobody was evicted")
                }
            }
            #expect(try consumer.next() == ["a"])
            #expect(began.duration(to: .now) > .seconds(1.5) && waited < 4, "\(waited) s")
            #expect(try node.post("/discovery/renew", Form.key("b")).code == -404)
            #expect(try node.metric("discovery_evicted_total") == 1)
        }

        @Test func `consumers are told when the last provider goes, and when one comes back`()
            throws
        {
            #expect(try node.register("a").code == 0)
            var consumer = try Consumer(node)
            #expect(try consumer.next() == ["a"])
            try consumer.hang()
            #expect(try node.post("/discovery/cancel", Form.key("a")).code == 0)
            #expect(try consumer.next() == [])
            try consumer.hang()
            #expect(try node.register("a").code == 0)
            #expect(try consumer.next() == ["a"])
        }
    }
}
