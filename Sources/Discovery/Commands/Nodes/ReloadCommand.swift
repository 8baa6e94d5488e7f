internal import DiscoveryCommandLine
internal import DiscoveryHTTP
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
        help: ArgumentHelp(
            """
            Admin ports of the nodes, separated by commas. Default: the environment variable \
            DISCOVERY_ADMIN, else 127.0.0.1:7172.
            """, valueName: "host:port"))
    var admin: String?

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let caller = try RegistryConnection(
            try NodeOptions.adminAddresses(admin), until: try .usual(seconds: nil))
        for address in caller.nodes {
            let text = String(try caller.page("/reload", at: address, method: .post).dropLast())
            let lines = text.split(separator: "\n").map(String.init)
            let tree = JSONTree.record(["admin": .text("\(address)"), "outcome": .texts(lines)])
            let label = caller.nodes.count > 1 ? "\(address): " : ""
            let labelled = lines.map { label + $0 }.joined(separator: "\n")
            try CommandOutput.write(line: format.json ? tree.json : labelled)
        }
    }
}
