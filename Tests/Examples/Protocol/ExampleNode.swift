import DiscoveryCommandLine
import DiscoveryProtocolKit
import DiscoveryServer

/// A node with the built-in protocols and `HostsProtocol`. Takes the flags that the tests give.
@main struct ExampleNode: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "example-node", abstract: "Run a node that serves a hosts file too.")

    @Argument("command", "Always serve.") var command: String
    @Option var config: String?
    @Option var listen: String?
    @Option var admin: String?
    @Option var zone: String?
    @Option var env: String?
    @Option var host: String?
    @Option var loops: Int?
    @Option var store: String?

    func run() throws {
        var flags = ConfigurationFlags.none
        (flags.listen, flags.admin, flags.loops) = (listen, admin, loops)
        (flags.zone, flags.env, flags.host) = (zone, env, host)
        flags.store = store
        try Server.run(
            file: config, flags: flags, protocols: Protocols.builtIn + [HostsProtocol.self])
    }
}
