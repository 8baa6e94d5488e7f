internal import DiscoveryCommandLine
internal import DiscoveryHTTP
internal import DiscoveryPlatform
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

    @Option("host:port", "Address to serve on.") var listen = "\(ServerAddress.defaultNode)"

    @Option(
        "folder",
        """
        Folder in which the last lists and the undelivered writes survive a restart, or none. \
        Default: a folder named by --listen, under $STATE_DIRECTORY, $XDG_STATE_HOME/discovery \
        or ~/.local/state/discovery.
        """)
    var state: String?

    func carryOut() throws(CommandFailure) {
        guard let place = ServerAddress(listen) else {
            throw .broken("--listen is \"\(listen)\"; it must be an address like 127.0.0.1:7171")
        }
        let addresses = try nodes.addresses
        let credentials = try CommandCredentials(for: addresses)
        if addresses.contains(where: { $0.leads(to: place) }) {
            throw .broken("--listen and --server have the same address; name a node in --server")
        }
        // Each request that is held takes two files: one to the client, one to the node.
        var configuration = LoopConfiguration(
            listeners: [ListenerConfiguration(host: place.host, port: place.port)])
        configuration.limits.connectionsMax = max(16, (Machine.raiseOpenFilesLimit() - 64) / 2)
        // As at a node, but beside the remembered lists.
        configuration.memory = MemoryBudget(
            bytesMax: max(Machine.current().memoryMegabytes << 19, 2 * RememberedLists.bytesMax))
        let handles = LoopGroup.makeHandles(count: 1)
        let folder = folder(for: place, addresses)
        Termination.begin(
            onHangUp: CommandCredentials.ignoreHangUp, beforeEnd: { Self.halt(handles[0], folder) })
        do throws(LoopError) {
            let group = try LoopGroup.start(handles, configuration) {
                [memory = configuration.memory] in
                Forwarder($0, at: place, to: addresses, credentials, folder: folder, memory: memory)
            }
            handles[0].perform(with: Forwarder.self) { $0.tick() }
            let own = ServerAddress(host: place.host, port: group.ports[0])
            StandardStream.error.write(line: "forwarding \(own); Ctrl-C ends it")
            ServiceManager().tellReady()
            // The signal ends the process.
            group.join()
        } catch {
            throw .broken("\(error)")
        }
    }

    /// Without `forward`, no program of the machine reaches the registry. So it starts anyway.
    private func folder(for place: ServerAddress, _ nodes: [ServerAddress]) -> StateFolder? {
        let given = state == "" ? nil : state
        // Port 0 would give all such processes one folder.
        if given == "none" || given == nil && place.port == 0 { return nil }
        let home = StateHome.path { Environment[$0] }
        let path = given ?? "\(home)/forward-\(place.host)_\(place.port)"
        if given == nil, !StateHome.has(path) {
            let others = StateHome.folders(in: home, prefix: "forward-", port: place.port)
            if let former = StateFolder.takeOver(oneOf: others, as: path, nodes: nodes) {
                CommandOutput.note("the state folder \(former) is taken over as \(path)")
            }
        }
        do throws(TextFileError) {
            if given == nil { try StateHome.make(path) }
            return try StateFolder(path, servers: nodes.map { "\($0)" })
        } catch {
            CommandOutput.note(
                "warning: the state folder \(path) cannot be used: \(error); "
                    + "in an outage, writes without a lease fail, so give a folder with --state")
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
