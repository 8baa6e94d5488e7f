internal import DiscoveryCommandLine
internal import DiscoveryPlatform

/// `discovery mirror consul`.
struct ConsulMirrorCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "consul", abstract: "Keep a copy of Consul's services, with their health.",
        discussion: """
            Use this command to try Discovery with the services of one data centre, or to move \
            them. \(MirrorCommand.purpose) The variables CONSUL_HTTP_TOKEN, \
            CONSUL_HTTP_TOKEN_FILE, CONSUL_HTTP_AUTH, CONSUL_CACERT, CONSUL_CLIENT_CERT, \
            CONSUL_CLIENT_KEY, CONSUL_TLS_SERVER_NAME, CONSUL_NAMESPACE and CONSUL_PARTITION work \
            as for the consul command.

            EXAMPLE
              $ discovery mirror consul http://consul.internal:8500
              $ discovery mirror consul http://consul.internal:8500 --dry-run

            \(MirrorCommand.exitCodes)
            """)

    @Argument("url", "Address of an agent, like http://10.0.0.1:8500.") var url: String

    @Option("name", "Data centre to copy. Default: the agent's own.") var dc: String?

    @Option("file", "File with Consul's token. It is read for each request.") var tokenFile: String?

    @OptionGroup var access: SourceOptions

    @OptionGroup var options: MirrorOptions

    func validate() throws { try MirrorOptions.check(name: dc, of: "--dc") }

    func carryOut() throws(CommandFailure) {
        var server = try access.server("Consul", at: url, variables: "CONSUL_")
        let file = tokenFile ?? Environment["CONSUL_HTTP_TOKEN_FILE"]
        server.token = file.map { .file($0) } ?? Environment["CONSUL_HTTP_TOKEN"].map { .text($0) }
        let mirror = try Mirror(options, reading: &server)
        var datacenter = dc?.lowercased() ?? ""
        // The copies of a Consul that is gone can still be removed by their name.
        if dc == nil, !options.prune || options.name == nil {
            datacenter = try mirror.patiently { () throws(CommandFailure) in
                try ConsulAPI.ownDatacenter(of: server)
            }
        }
        let tenancy = [("ns", "CONSUL_NAMESPACE"), ("partition", "CONSUL_PARTITION")]
            .compactMap { parameter, variable in Environment[variable].map { (parameter, $0) } }
        let query =
            tenancy.isEmpty ? "" : "?" + tenancy.map { "\($0)=\($1)" }.joined(separator: "&")
        try mirror.run(as: options.name ?? datacenter, inZone: datacenter, query: query) { rules in
            let api = ConsulAPI(server: server, datacenter: datacenter, tenancy: tenancy)
            return ConsulSource(api, rules, isFollowing: options.isFollowing)
        }
    }
}
