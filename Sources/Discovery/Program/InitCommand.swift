import DiscoveryCommandLine
internal import DiscoveryCommands
internal import DiscoveryServer

/// `discovery init FOLDER`: writes all files of a locked-down cluster, offline.
struct InitCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Write all files of a cluster with TLS, ACLs and stores.",
        discussion: """
            The folder is the cluster's source: discovery.toml and auth.toml, which you may edit, \
            the cluster token and the CA. To use your own CA, put ca.crt and ca.key there first. \
            From the source, the command derives a folder for each machine. It calls no machine.

            After an edit, run the folder's deploy.sh, which runs this command first. No run \
            replaces a secret or an edit. A certificate is renewed in its last 30 days.

            EXAMPLE
              $ discovery init cluster --env prod --zone sh001=10.1.0.10,10.1.0.11,10.1.0.12
              $ sh cluster/deploy.sh

            EXIT CODES
              0 done   4 a file or setting is wrong   64 wrong usage
            """)

    @Argument("folder", "Folder of the cluster.") var folder: String

    @Option("env", "Env of a new cluster, like prod.") var env: String?

    @Option(
        "name=hosts",
        """
        A zone with the IP addresses or host names of all its machines, separated by commas. \
        May be repeated. Other zones stay, and a zone without machines is removed.
        """)
    var zone: [String] = []

    @Flag("Issue new certificates for all nodes.") var renew = false

    @Flag("Make a lost folder anew from copies of each machine's /etc/discovery in FOLDER/ADDRESS.")
    var rebuild = false

    @Option("step", "Step in the change of the cluster token. Deploy each step before the next.")
    var rotateToken: TokenRotation?

    func validate() throws {
        if folder.isEmpty { throw ValidationError("The folder needs a name.") }
        if zone.contains(where: { !$0.contains("=") }) {
            throw ValidationError(
                "--zone needs a name and machines, like sh001=10.1.0.10,10.1.0.11.")
        }
    }

    func carryOut() throws(CommandFailure) {
        var request = ClusterFolder.Request()
        (request.env, request.renewsCertificates, request.rotation) = (env, renew, rotateToken)
        request.isRebuild = rebuild
        request.zones = zone.map {
            let name = $0.prefix { $0 != "=" }
            let hosts = $0[name.endIndex...].dropFirst().split(separator: ",")
            return (String(name), hosts.map(String.init))
        }
        let cluster = try TokenCommand.explaining { () throws(ConfigurationProblems) in
            try ClusterFolder.update(folder, by: request)
        }
        try CommandOutput.show(report(on: cluster))
        for warning in cluster.warnings { CommandOutput.note("warning: \(warning)") }
    }

    private func report(on cluster: ClusterFolder) -> [String] {
        let root = folder.hasSuffix("/") ? folder : folder + "/"
        let paths = cluster.written.map { $0.split(separator: "/") }
        let own = Set(paths.filter { $0.count == 1 }.map { $0[0] }).sorted()
        var lines = own.isEmpty ? [] : ["wrote in \(root): \(own.joined(separator: " "))"]
        var changed: [String] = []
        for host in cluster.hosts {
            let names = paths.filter { $0.count == 2 && $0[0] == host }.map { $0[1] }.sorted()
            if names.isEmpty { continue }
            lines.append("wrote in \(root)\(host)/: \(names.joined(separator: " "))")
            changed.append(host)
        }
        if lines.isEmpty { lines.append("nothing has changed") }
        if changed.isEmpty { return lines }
        lines += [
            "these machines need a copy: \(changed.joined(separator: " "))",
            "next, with the package installed on each machine:", "  sh \(root)deploy.sh",
            "  . \(root)operator.env", "  discovery status --count \(cluster.hosts.count)",
        ]
        if let next = rotateToken?.following, next != .add {
            lines.append("  discovery init \(folder) --rotate-token \(next)")
        }
        return lines
    }
}

extension TokenRotation: ExpressibleByArgument {}
