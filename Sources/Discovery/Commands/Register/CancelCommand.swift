internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery cancel`: cancels an instance.
struct CancelCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "cancel",
        abstract: "Deregister an instance.",
        discussion: """
            Use this command for an instance whose program has stopped. A program that still runs \
            registers again within 30 s. To take a running instance out of traffic, use discovery \
            drain instead.

            EXAMPLE
              $ discovery cancel demo.hello host-1

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var instance: InstanceOptions

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    @OptionGroup var removal: RemovalOptions

    func carryOut() throws(CommandFailure) { try removal.run(format, cancel) }

    private func cancel() throws(CommandFailure) {
        let registry = try nodes.connect()
        let (key, missing, _) = try instance.existing(at: registry)
        let response = try registry.ask(.cancel, key.fields).checked(missing)
        try format.confirm(response, "deregistered \(key.title)")
    }
}
