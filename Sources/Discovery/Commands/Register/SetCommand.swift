internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery set`: changes the status or the metadata of an instance.
struct SetCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "set",
        abstract: "Change the status or the metadata of an instance.",
        discussion: """
            Use this command to change the weight or the status of an instance. The change lasts \
            until the instance's program registers again. Metadata keys that you do not name stay \
            as they are. To keep an instance out of traffic, use discovery drain.

            EXAMPLE
              $ discovery set demo.hello host-1 --status waiting
              $ discovery set demo.hello host-1 --meta weight=5

            \(CommandFailure.exitCodes)
            """,
        hints: ["--weight": "--meta weight=N"])

    @OptionGroup var instance: InstanceOptions

    @Option("status", "New status: up takes traffic, waiting does not. Default: no change.")
    var status: StatusArgument?

    @Option(
        "key=value",
        "Metadata to change, like weight=5. Repeat the flag for each key. Default: no change.")
    var meta: [Pair] = []

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func validate() throws {
        if status == nil, meta.isEmpty { throw ValidationError("Give --status or --meta.") }
        try Pair.check(meta)
    }

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect()
        let (key, missing, isAbsent) = try instance.existing(at: registry)
        var fields = key.fields
        if let status { fields.append(("status", status.value)) }
        if !meta.isEmpty { fields.append(("metadata", Pair.json(meta))) }
        let response = try registry.ask(.set, fields)
        // Nodes refuse an update as a whole if they do not know one of its instances.
        if response.code == .invalid, isAbsent { throw .negative(missing) }
        try format.confirm(try response.checked(missing), "updated \(key.title)")
        if meta.contains(where: { $0.key == "weight" }) {
            MissingWeights.warn(about: API.AppName(env: key.env, appid: key.appid), at: registry)
        }
    }
}
