import DiscoveryClient
import DiscoveryTesting
import Testing

/// The tests are marked deprecated so that they may use the old names without a warning.
@Suite(.timeLimit(.minutes(5))) struct DeprecatedNameTests {
    @available(*, deprecated)
    @Test func `set changes an instance, and cancel removes it`() async throws {
        let registry = InMemoryRegistry()
        let client: DiscoveryClient = try registry.makeClient()
        try await client.register(Registration(appID: "shop", addresses: ["http://10.0.0.1:80"]))
        try await client.set("shop", metadata: ["weight": "5"])
        #expect(try await registry.instances(of: "shop").map(\.metadata) == [["weight": "5"]])
        try await client.set("shop", status: .waiting)
        #expect(try await registry.instances(of: "shop").isEmpty)
        try await client.set("shop", status: .up)
        #expect(try await registry.instances(of: "shop").count == 1)
        try await client.cancel("shop")
        #expect(try await registry.instances(of: "shop").isEmpty)
    }

    @available(*, deprecated)
    @Test func `drainTime is the grace period`() {
        var configuration = ClientConfiguration(nodes: ["n:1"], env: "dev", zone: "z")
        configuration.drainTime = .seconds(7)
        #expect(configuration.gracePeriod == .seconds(7))
        configuration.gracePeriod = .seconds(8)
        #expect(configuration.drainTime == .seconds(8))
    }

    @available(*, deprecated)
    @Test func `isWanted decides which instances are picked`() async throws {
        let registry = InMemoryRegistry()
        try await registry.register("stock", at: "http://10.0.0.1:80", hostname: "a")
        try await registry.register("stock", at: "http://10.0.0.2:80", hostname: "b")
        var options = Picker.Options()
        options.isWanted = { $0.hostname == "b" }
        try await Scripted.running(try registry.makeClient()) { client in
            let picker = try await client.picker(for: "stock", options, within: .seconds(60))
            #expect(picker.endpoints.map(\.host) == ["10.0.0.2"])
        }
        #expect(!options.isWanted(Instance(appID: "stock", hostname: "a", addresses: [])))
    }
}
