internal import DiscoveryCommandLine
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import Dispatch

/// `discovery forward`: the agent between the programs of a machine and the nodes.
struct ForwardCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "forward",
        abstract: "Pass requests on to the nodes, and stand in while all are down.",
        discussion: """
            Run this command on a program's machine, and give the program the address of --listen \
            as its only node. The command passes every request on to the nodes of --server, over \
            TLS if they have it, and with the token of the environment variable DISCOVERY_TOKEN. \
            With --listen 127.0.0.1:8500 it takes the place of a Consul agent.

            While no node responds, programs still start and stop. They get the last lists that \
            their machine has read, and their writes take effect when a node returns.

            For TLS, all commands read three environment variables, each the path of a PEM file. \
            DISCOVERY_CA is the CA that signs the nodes' certificates, and is needed only if the \
            system does not trust that CA. DISCOVERY_CERT and DISCOVERY_KEY are a client \
            certificate and its key. DISCOVERY_TOKEN_FILE names a file with the token. All four \
            files are read again when they change.

            EXAMPLE
              $ export DISCOVERY_CA=ca.crt DISCOVERY_TOKEN=6b0c5e0f…
              $ discovery forward --server https://10.0.0.1:7443,https://10.0.0.2:7443
              forwarding 127.0.0.1:7171; Ctrl-C ends it

            EXIT CODES
              4 a setting is wrong, or the address is taken   64 wrong usage
            """)

    @OptionGroup var nodes: NodeOptions

    @Option(help: ArgumentHelp("Address to serve on.", valueName: "host:port"))
    var listen = "\(ServerAddress.defaultNode)"

    @Option(
        help: ArgumentHelp(
            "Folder in which the last lists and the undelivered writes survive a restart.",
            valueName: "folder"))
    var state: String?

    func carryOut() throws(CommandFailure) {
        guard let place = ServerAddress(listen) else {
            throw .broken("--listen is \"\(listen)\"; it must be an address like 127.0.0.1:7171")
        }
        let addresses = try nodes.addresses
        let upstream = Upstream(
            nodes: addresses, credentials: try CommandCredentials(for: addresses))
        if upstream.nodes.contains(place) {
            throw .broken("--listen and --server have the same address; name a node in --server")
        }
        // Each request that is held takes two files: one to the client, one to the node.
        var limits = HTTPLimits()
        limits.connectionsMax = max(16, (Machine.raiseOpenFilesLimit() - 64) / 2)
        let handles = LoopGroup.makeHandles(count: 1)
        let folder = state.flatMap { Self.folder(at: $0, for: addresses) }
        Termination.begin(
            onHangUp: CommandCredentials.takeHangUp, beforeEnd: { Self.halt(handles[0], folder) })
        do throws(LoopError) {
            let group = try LoopGroup.start(
                handles,
                LoopConfiguration(
                    listeners: [ListenerConfiguration(host: place.host, port: place.port)],
                    limits: limits)
            ) { Forwarder($0, to: upstream, isOnLoopback: place.isLoopback, folder: folder) }
            handles[0].perform(with: Forwarder.self) { $0.tick() }
            let own = ServerAddress(host: place.host, port: group.ports[0])
            StandardStream.error.write(line: "forwarding \(own); Ctrl-C ends it")
            // The signal ends the process.
            group.join()
        } catch {
            throw .broken("\(error)")
        }
    }

    /// Without `forward`, no program of the machine reaches the registry. So it starts anyway.
    private static func folder(at path: String, for nodes: [ServerAddress]) -> StateFolder? {
        do {
            return try StateFolder(path, servers: nodes.map { "\($0)" })
        } catch {
            CommandOutput.note(
                "warning: --state \(path): \(error); lists and writes are kept only in memory")
            return nil
        }
    }

    /// Leaves the loop blocked, so that it acknowledges no write behind its last words.
    private static func halt(_ loop: LoopHandle, _ folder: StateFolder?) {
        let (halted, never) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        loop.perform(with: Forwarder.self) { forwarder in
            forwarder.prepareToEnd()
            folder?.waitUntilSaved()
            halted.signal()
            never.wait()
        }
        _ = halted.wait(timeout: .now() + .seconds(5))
    }
}
