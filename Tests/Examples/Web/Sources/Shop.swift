import AsyncHTTPClient
import DiscoveryClient
import Foundation
import Hummingbird
import Logging
import ServiceLifecycle

/// A web service that is registered as `shop`, and asks an instance of `stock` for each answer.
@main
struct Shop {
    static func main() async {
        do {
            try await serve()
        } catch {
            FileHandle.standardError.write(Data("shop: \(error)\n".utf8))
            exit(1)
        }
    }

    static func serve() async throws {
        let logger = Logger(label: "shop")
        var configuration = try ClientConfiguration(
            environment: ProcessInfo.processInfo.environment)
        configuration.registrations = [
            Registration(appID: "shop", addresses: ["http://127.0.0.1:8080"])
        ]
        let registry = try RegistryClient(configuration, logger: logger)
        let shop = makeApplication(stock: await registry.picker(for: "stock"), port: 8080)
        // Services end in reverse order: callers leave before the port closes. With
        // Hummingbird's `addServices`, the port would close first.
        let group = ServiceGroup(
            services: [shop, registry],
            gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
        try await group.run()
    }

    /// By default AsyncHTTPClient keeps dialling an instance that is gone, until the time is over.
    private static let client: HTTPClient = {
        var configuration = HTTPClient.Configuration()
        configuration.connectionPool.retryConnectionEstablishment = false
        return HTTPClient(
            eventLoopGroup: HTTPClient.defaultEventLoopGroup, configuration: configuration)
    }()

    /// `GET /` says how many things are in stock.
    static func makeApplication(stock: Picker, port: Int) -> some ApplicationProtocol {
        let router = Router()
        router.get("/") { _, _ in
            do {
                return try await stock.call { instance in
                    let request = HTTPClientRequest(url: instance.url + "/count")
                    let answer = try await client.execute(request, timeout: .seconds(2))
                    // An instance whose calls throw gets fewer of them.
                    guard answer.status == .ok else { throw HTTPError(.badGateway) }
                    let count = String(buffer: try await answer.body.collect(upTo: 1_024))
                    return "\(count) in stock\n"
                }
            } catch let nobody as Picker.NoInstance {
                throw HTTPError(.serviceUnavailable, message: "\(nobody)")
            } catch {
                throw HTTPError(.badGateway, message: "stock has failed: \(error)")
            }
        }
        return Application(
            router: router, configuration: .init(address: .hostname("127.0.0.1", port: port)))
    }
}
