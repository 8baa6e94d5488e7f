internal import DiscoveryCommandLine
internal import DiscoveryWire

/// Names the instance of a drain: `demo.hello host-3`.
struct DrainOptions: ParsableArguments {
    @OptionGroup var app: AppOptions

    @OptionGroup var host: HostOptions

    @OptionGroup var env: EnvOptions

    @Option(
        "name",
        """
        Zone of the instance. Needed only if the hostname is in several zones, or not \
        registered yet.
        """)
    var zone: String?

    func validate() throws {
        if host.hostname == nil { throw ValidationError("Give the name of the instance, too.") }
    }

    var hostname: String { host.hostname ?? "" }

    func fields(at registry: RegistryConnection) throws(CommandFailure) -> (
        fields: NameValuePairs, names: InstanceNames
    ) {
        let app = try env.app(app.appID, at: registry)
        let names = try InstanceNames(hostname, of: app, zone: zone, at: registry)
        return (app.fields + [("hostname", try names.hostname), ("zone", zone ?? "")], names)
    }
}
