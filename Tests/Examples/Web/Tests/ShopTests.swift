import DiscoveryTesting
import Hummingbird
import HummingbirdTesting
import Testing

@testable import WebExample

@Test func `the shop asks an instance of stock that the registry knows`() async throws {
    let registry = InMemoryRegistry()
    let client = try registry.makeClient()
    let running = Task { await client.run() }
    defer { running.cancel() }

    let router = Router()
    router.get("/count") { _, _ in "12" }
    try await Application(router: router).test(.live) { stock in
        let port = try #require(stock.port)
        try await registry.register("stock", at: "http://127.0.0.1:\(port)")
        let picker = try await client.picker(for: "stock", within: .seconds(10))

        try await Shop.makeApplication(stock: picker, port: 0).test(.router) { shop in
            let answer = try await shop.execute(uri: "/", method: .get)
            #expect(String(buffer: answer.body) == "12 in stock\n")
        }
    }
}
