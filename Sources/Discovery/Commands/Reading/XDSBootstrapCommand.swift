internal import ArgumentParser
internal import DiscoveryShared
internal import DiscoveryWire

/// `discovery xds-bootstrap`: the file that tells a gRPC program where the registry is.
struct XDSBootstrapCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "xds-bootstrap",
        abstract: "Print the file with which a gRPC program dials xds:///APPID.",
        discussion: """
            The nodes need envoy.enabled. Give one name for all of them, or several IP addresses, \
            which Go and Java do not take. No node is called: without an env or a zone, the \
            program gets that of the node that it connects to. The file has DISCOVERY_TOKEN, if \
            set, and with https:// the paths in DISCOVERY_CA, DISCOVERY_CERT and DISCOVERY_KEY.

            EXAMPLE
              $ discovery xds-bootstrap --zone sh001 > xds.json
              $ GRPC_XDS_BOOTSTRAP=xds.json python3 client.py
            """)

    @Option(
        help: ArgumentHelp(
            "Hostname by which the dashboard knows the caller. Default: this machine's.",
            valueName: "name"
        ))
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
        let server = Self.object([
            "server_uri": .text(try Self.target(of: addresses)),
            "channel_creds": .list([Self.credentials(isSecure: addresses[0].isSecure)]),
            "server_features": .list([.text("xds_v3")]),
        ])
        let node = Self.object([
            "id": .text(hostname ?? Environment["HOSTNAME"] ?? Machine.current().hostName),
            "locality": Self.texts(["zone": zone.zone ?? Environment["ZONE"]]),
            "metadata": Self.texts([
                "discovery.env": env.env ?? Environment["DEPLOY_ENV"],
                "discovery.token": try Environment.token(),
            ]),
        ])
        try CommandOutput.write(
            line: Self.object(["xds_servers": .list([server]), "node": node]).json)
    }

    /// One target for all nodes. A second entry in `xds_servers` would be no failover: a client
    /// that has its resources stays with the first.
    static func target(of nodes: [Endpoint]) throws(CommandFailure) -> String {
        guard nodes.allSatisfy({ $0.path.isEmpty && $0.isSecure == nodes[0].isSecure }) else {
            throw .broken("gRPC takes no path behind an address, and TLS for all nodes or for none")
        }
        let sockets = nodes.map { Endpoint(host: $0.host, port: $0.port).description }
        if nodes.count == 1 { return "dns:///\(sockets[0])" }
        let widths = Set(nodes.map { IPAddress($0.host)?.width })
        guard widths == [32] || widths == [128] else {
            throw .broken(
                "gRPC takes one name, or several IP addresses of one family: give a name that "
                    + "resolves to all nodes")
        }
        return (widths == [32] ? "ipv4:" : "ipv6:") + sockets.joined(separator: ",")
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
