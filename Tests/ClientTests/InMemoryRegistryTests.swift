import Testing

@testable import DiscoveryClient
@testable import DiscoveryTesting

#if Integrations
import Logging
#endif

#if Integrations
/// Lets a test wait for a message in the log.
private struct StreamedLog: LogHandler {
    let sink: AsyncStream<String>.Continuation
    var metadata: Logger.Metadata = [:]
    var logLevel = Logger.Level.info

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) { sink.yield("\(event.message)") }
}
#endif

/// The registry that users' tests run against, and the client with it.
@Suite(.timeLimit(.minutes(5))) struct InMemoryRegistryTests {
    /// Runs the client for as long as `body` takes.
    private func running(_ client: RegistryClient, _ body: () async throws -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await client.run() }
            try await body()
            group.cancelAll()
        }
    }

    @Test func `a program finds another one, and hears of its end`() async throws {
        let registry = InMemoryRegistry()
        let client = try registry.makeClient()
        try await running(client) {
            try await registry.register("stock", at: "http://10.0.0.1:80")
            let stock = try await client.picker(for: "stock", within: .seconds(60))
            #expect(stock.pick()?.url == "http://10.0.0.1:80")
            var lists = client.instances(of: "stock").makeAsyncIterator()
            #expect(await lists.next()?.instances.count == 1)
            try await registry.deregister("stock")
            #expect(await lists.next()?.instances == [])
            #expect(stock.pick() == nil)
            await #expect(throws: Picker.NoInstance(appID: "stock")) {
                try await stock.call { _ in }
            }
        }
    }

    @Test func `a program without a registry is registered as soon as there is one`() async throws {
        let registry = InMemoryRegistry()
        await registry.setReachable(false)
        let (messages, sink) = AsyncStream.makeStream(of: String.self)
        #if Integrations
        let logger = Logger(label: "test") { _ in StreamedLog(sink: sink) }
        #else
        let logger = Logger { sink.yield($0) }
        #endif
        let client = try registry.makeClient(hostname: "me", logger: logger) {
            $0.registrations = [Registration(appID: "shop", addresses: ["http://10.0.0.2:80"])]
        }
        try await running(client) {
            let hasFailed = await messages.contains { $0.contains("could not be registered") }
            #expect(hasFailed)
            await registry.setReachable(true)
            while try await registry.instances(of: "shop").map(\.hostname) != ["me"] {
                try await Task.sleep(for: .milliseconds(5))
            }
        }
        #expect(try await registry.instances(of: "shop") == [], "it leaves at the end")
    }

    /// Defect: the registry took itself for one that has just started, for a year.
    @Test func `the end of an app is told also to who was not there when it came`() async throws {
        let node = InMemoryNode()
        let api = RegistryAPI(
            transport: node,
            configuration: ClientConfiguration(
                nodes: [], env: InMemoryNode.env, zone: InMemoryNode.zone, hostname: "me"))
        try await node.register("stock", "http://10.0.0.1:80", hostname: "h", metadata: [:])
        func poll(_ latest: Int64) async throws -> AppAnswer? {
            let answer = try await api.poll(
                [(appID: "stock", latest: latest)], at: "", within: .milliseconds(100))
            guard case .news(let news) = answer else { return nil }
            return AppsAnswer.apps(in: news)["stock"]
        }
        let list = try #require(try await poll(0))
        #expect(list.instances.count == 1)
        try await node.deregister("stock", hostname: "h")
        #expect(try await poll(list.latestTimestamp)?.instances == [])
    }

    @Test func `who waits for an app that nobody registers is told`() async throws {
        let registry = InMemoryRegistry()
        let client = try registry.makeClient()
        try await running(client) {
            try await registry.register("stock", at: "http://10.0.0.1:80")
            _ = try await client.picker(for: "stock", within: .seconds(60))
            await #expect(throws: Picker.NoInstance(appID: "nobody")) {
                try await client.picker(for: "nobody", within: .milliseconds(50))
            }
        }
    }

    @Test func `waiting before the client runs does not blame the app`() async throws {
        let client = try InMemoryRegistry().makeClient()
        let error = await #expect(throws: DiscoveryError.self) {
            try await client.picker(for: "stock", within: .milliseconds(1))
        }
        #expect(error?.description.contains("does not run") == true)
    }
}
