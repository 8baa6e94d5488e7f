internal import DiscoveryCommandLine
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// `discovery reload`: makes a running node read its configuration again.
struct ReloadCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "reload",
        abstract: "Make a running node read its configuration file again.",
        discussion: """
            Use this command after you have changed the file. The node checks all settings first. \
            If a setting is wrong, nothing changes, and the command prints what is wrong. \
            Otherwise the command prints which changes are in effect, and which changes need a \
            restart.

            Certificates, ACLs and scheduler files need no reload: the node reads them again by \
            itself.

            EXAMPLE
              $ discovery reload
              in effect now: limits.address_percent, log.level
              in effect after a restart: registry.lease_seconds

            EXIT CODES
              0 done   3 the node does not respond   4 a setting is wrong   64 wrong usage
            """)

    @Option(
        "host:port",
        """
        Admin ports of the nodes, separated by commas. Default: the environment variable \
        DISCOVERY_ADMIN, else 127.0.0.1:7172.
        """)
    var admin: String?

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let caller = try RegistryConnection(
            try NodeOptions.adminAddresses(admin), until: try .usual(seconds: nil))
        var failures: [CommandFailure] = []
        for address in caller.nodes {
            do throws(CommandFailure) {
                try reload(address, with: caller)
            } catch {
                error.tell()
                failures.append(error)
            }
        }
        if let first = failures.first { throw .ended(first.exitCode.rawValue) }
    }

    private func reload(
        _ address: ServerAddress, with caller: RegistryConnection
    ) throws(CommandFailure) {
        func labelled(_ text: String) -> String {
            let label = caller.nodes.count > 1 ? "\(address): " : ""
            return text.split(separator: "\n").map { label + $0 }.joined(separator: "\n")
        }
        let text: String
        do throws(CommandFailure) {
            text = try caller.page("/reload", at: address, method: .post)
        } catch {
            // The file has the same path on each machine. The other failures name the node.
            guard case .broken(let mistakes) = error else { throw error }
            throw .broken(labelled(mistakes))
        }
        let lines = text.split(separator: "\n").map(String.init)
        let tree = JSONTree.record(["admin": .text("\(address)"), "outcome": .texts(lines)])
        try CommandOutput.write(line: format.json ? tree.json : labelled(text))
    }
}
