@testable import DiscoveryServer
@testable import DiscoveryShared

/// Settings as a node reads them, on a made-up machine.
enum Defaults {
    static func load(
        _ text: String = "", flags: ConfigurationFlags = .none, environment: [String: String] = [:],
        filesMax: Int = 1 << 20
    ) throws -> Configuration.Loaded {
        try Configuration.load(
            file: ConfigurationFile(path: "manual.toml", text: text), flags: flags,
            environment: ConfigurationEnvironment(
                environment.merging(["ZONE": "z", "DEPLOY_ENV": "e"]) { given, _ in given }),
            machine: Machine(
                cores: 8, filesMax: filesMax, hostName: "made-up", addresses: ["10.9.9.9"],
                memoryMegabytes: 8_192))
    }
}
