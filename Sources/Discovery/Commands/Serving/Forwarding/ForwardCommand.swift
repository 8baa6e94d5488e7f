internal import DiscoveryCommandLine
internal import DiscoveryHTTP
internal import DiscoveryShared

/// `discovery forward`: lets programs that know neither TLS nor tokens use a registry that needs
/// them.
struct ForwardCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "forward",
        abstract: "Pass requests on to a registry, over TLS and with a token.",
        discussion: """
            Use this command for programs whose library supports neither TLS nor tokens, like the \
            Go SDK and kratos. Run the command on the program's machine, and give the program the \
            address of --listen as its only node. The command passes every request on to the nodes \
            of --server, with the token of the environment variable DISCOVERY_TOKEN. With --listen \
            127.0.0.1:8500 it takes the place of a Consul agent.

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
    var listen = "127.0.0.1:7171"

    func carryOut() throws(CommandFailure) {
        guard let place = Endpoint(listen) else {
            throw .broken("--listen is \"\(listen)\"; it must be an address like 127.0.0.1:7171")
        }
        let addresses = try nodes.addresses
        let upstream = Upstream(nodes: addresses, credentials: try Credentials(for: addresses))
        if upstream.nodes.contains(place) {
            throw .broken("--listen and --server have the same address; name a node in --server")
        }
        // Each request that is held takes two files: one to the client, one to the node.
        var limits = HTTPLimits()
        limits.connectionsMax = max(16, (Machine.raiseOpenFilesLimit() - 64) / 2)
        Termination.begin(onHangUp: Credentials.takeHangUp)
        do throws(LoopError) {
            let group = try LoopGroup.start(
                LoopGroup.makeHandles(count: 1),
                LoopConfiguration(
                    listeners: [ListenerConfiguration(host: place.host, port: place.port)],
                    limits: limits)
            ) { loop in Forwarder(loop, to: upstream, isOnLoopback: place.isLoopback) }
            let own = Endpoint(host: place.host, port: group.ports[0])
            StandardStream.error.write(line: "forwarding \(own); Ctrl-C ends it")
            // The signal ends the process.
            group.join()
        } catch {
            throw .broken("\(error)")
        }
    }
}
