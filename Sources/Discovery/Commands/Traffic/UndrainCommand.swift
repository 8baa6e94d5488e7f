internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery undrain APPID HOSTNAME`: ends a drain early.
struct UndrainCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "undrain",
        abstract: "Let a drained instance take traffic again.",
        discussion: """
            Use this command when the work is done before the drain expires.

            EXAMPLE
              $ discovery undrain demo.hello host-3

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var instance: DrainOptions

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    @OptionGroup var removal: RemovalOptions

    func carryOut() throws(CommandFailure) { try removal.run(format, undrain) }

    private func undrain() throws(CommandFailure) {
        let registry = try nodes.connect()
        let response = try registry.ask(.undrain, try instance.fields(at: registry).fields)
            .checked("\(instance.hostname) is not drained; see discovery rules")
        if format.json { return try format.show(response.rawData) }
        let report = try response.data(API.DrainReport.self)
        try CommandOutput.show(
            ["\(instance.hostname) is no longer drained"]
                + report.delivery.lines(isStored: report.isStored))
    }
}
