#if !Integrations
import DiscoveryClient
import Foundation

/// Is registered as `shop`, and follows the instances of `stock`, until SIGTERM or SIGINT.
@main
struct StandaloneShop {
    static func main() async {
        let serving = Task { try await serve() }
        let signals = [SIGTERM, SIGINT].map { number in
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number)
            source.setEventHandler { @Sendable in serving.cancel() }
            source.activate()
            return source
        }
        defer { for source in signals { source.cancel() } }
        do {
            try await serving.value
        } catch {
            FileHandle.standardError.write(Data("shop: \(error)\n".utf8))
            exit(1)
        }
    }

    static func serve() async throws {
        var configuration = try ClientConfiguration(
            environment: ProcessInfo.processInfo.environment)
        configuration.registrations = [
            Registration(appID: "shop", addresses: ["http://127.0.0.1:8080"])
        ]
        let registry = try RegistryClient(configuration)
        // When this task is cancelled, the loop ends, and `run()` deregisters the program.
        async let running: Void = registry.run()
        let stock = await registry.picker(for: "stock", Picker.Options(scheme: "http"))
        for await list in registry.instances(of: "stock") {
            print("\(list.instances.count) of stock, next is \(stock.pick()?.url ?? "nobody")")
        }
        await running
    }
}
#endif
