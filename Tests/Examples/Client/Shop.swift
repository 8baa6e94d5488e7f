#if Integrations
import DiscoveryClient
import Foundation
import Logging
import ServiceLifecycle

/// Is registered as `shop`, and follows the instances of `stock`.
@main
struct Shop: Service {
    let registry: RegistryClient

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
        // Services end in reverse order: consumers leave before the program stops serving them.
        let group = ServiceGroup(
            services: [Shop(registry: registry), registry],
            gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
        try await group.run()
    }

    func run() async throws {
        let stock = await registry.picker(for: "stock", Picker.Options(scheme: "http"))
        for await list in registry.instances(of: "stock").cancelOnGracefulShutdown() {
            print("\(list.instances.count) of stock, next is \(stock.pick()?.url ?? "nobody")")
        }
    }
}
#endif
