internal import DiscoveryCommandLine
internal import DiscoveryPlatform
internal import DiscoveryWire

/// `discovery xds-bootstrap`: the file that tells a gRPC program where the registry is.
struct XDSBootstrapCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "xds-bootstrap",
        abstract: "Print the bootstrap file that a gRPC program needs to dial xds:///APPID.",
        discussion: """
            The nodes need envoy.enabled. In --server, give first a DNS name that resolves to all \
            nodes, and then the address of each node. A starting program tries those addresses if \
            its first node refuses it.

            This command calls no node. If the file has no env or no zone, the program gets the \
            env or the zone of the node that it connects to. The file contains DISCOVERY_TOKEN, if \
            set. With https:// it also contains the paths in DISCOVERY_CA, DISCOVERY_CERT and \
            DISCOVERY_KEY.

            EXAMPLE
              $ discovery xds-bootstrap --zone sh001 > xds.json
              $ GRPC_XDS_BOOTSTRAP=xds.json python3 client.py
            """)

    @Option("name", "Hostname by which the dashboard knows the caller. Default: this machine's.")
    var hostname: String?

    @OptionGroup var env: EnvOptions

    @OptionGroup var zone: ZoneOptions

    @OptionGroup var nodes: NodeOptions

    func validate() throws {
        try NameArgument.check([
            ("--hostname", hostname), ("--env", env.env), ("--zone", zone.zone),
        ])
    }

    func carryOut() throws(CommandFailure) {
        let addresses = try nodes.addresses
        let servers = try Self.targets(of: addresses).map {
            Self.object([
                "server_uri": .text($0),
                "channel_creds": .list([Self.credentials(isSecure: addresses[0].isSecure)]),
                "server_features": .list([.text("xds_v3")]),
            ])
        }
        for warning in Self.warnings(for: addresses) {
            StandardStream.error.write(line: "warning: \(warning)")
        }
        let node = Self.object([
            "id": .text(hostname ?? Environment["HOSTNAME"] ?? Machine.current().hostName),
            "locality": Self.texts(["zone": zone.zone ?? Environment["ZONE"]]),
            "metadata": Self.texts([
                "discovery.env": env.env ?? Environment["DEPLOY_ENV"],
                "discovery.token": try CommandCredentials.token(),
            ]),
        ])
        try CommandOutput.write(
            line: Self.object(["xds_servers": .list(servers), "node": node]).json)
    }

    /// A client that has its endpoints stays with the first target, which therefore has to reach
    /// all nodes. It turns to the others if the first fails before any response.
    static func targets(of nodes: [ServerAddress]) throws(CommandFailure) -> [String] {
        guard nodes.allSatisfy({ $0.path.isEmpty && $0.isSecure == nodes[0].isSecure }) else {
            throw .broken("gRPC takes no path behind an address, and TLS for all nodes or for none")
        }
        let sockets = nodes.map { ServerAddress(host: $0.host, port: $0.port).description }
        let all = listScheme(of: nodes).map { [$0 + sockets.joined(separator: ",")] } ?? []
        return all + sockets.map { "dns:///\($0)" }
    }

    /// Nil unless one target can list the nodes. With TLS it cannot, because gRPC would check every
    /// certificate against the whole list.
    private static func listScheme(of nodes: [ServerAddress]) -> String? {
        guard nodes.count > 1, !nodes[0].isSecure else { return nil }
        let widths = Set(nodes.map { IPAddress($0.host)?.width })
        return widths == [32] ? "ipv4:" : widths == [128] ? "ipv6:" : nil
    }

    static func warnings(for nodes: [ServerAddress]) -> [String] {
        var warnings: [String] = []
        if nodes.count > 1, IPAddress(nodes[0].host) != nil {
            warnings.append(
                (listScheme(of: nodes) == nil
                    ? "a running program does not leave its node when that node fails"
                    : "gRPC for Go and Java cannot use a list of IP addresses")
                    + ": give first a name that resolves to all nodes")
        }
        if nodes[0].isSecure, (Environment["DISCOVERY_CA"] ?? Environment["DISCOVERY_CERT"]) != nil
        {
            warnings.append(
                "gRPC for Java ignores the CA and the client certificate in this file, and uses "
                    + "the JVM's trust store")
        }
        return warnings
    }

    private static func credentials(isSecure: Bool) -> JSONTree {
        guard isSecure else { return object(["type": .text("insecure")]) }
        let chain = Environment["DISCOVERY_CERT"]
        let files = texts([
            "ca_certificate_file": Environment["DISCOVERY_CA"], "certificate_file": chain,
            "private_key_file": chain.map { Environment["DISCOVERY_KEY"] ?? $0 },
        ])
        return object(["type": .text("tls"), "config": files])
    }

    /// Without the texts that are missing or empty.
    private static func texts(_ members: [String: String?]) -> JSONTree {
        object(members.compactMapValues { $0.flatMap { $0.isEmpty ? nil : .text($0) } })
    }

    private static func object(_ members: [String: JSONTree]) -> JSONTree {
        .object(members.sorted { $0.key < $1.key }.map { .init(name: $0.key, value: $0.value) })
    }
}
