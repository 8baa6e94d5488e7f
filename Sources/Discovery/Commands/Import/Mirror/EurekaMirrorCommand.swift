internal import DiscoveryCommandLine

/// `discovery mirror eureka`.
struct EurekaMirrorCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "eureka", abstract: "Keep a copy of Eureka's apps, with their status.",
        discussion: """
            Use this command to try Discovery with the apps of a Eureka cluster, or to move them. \
            \(MirrorCommand.purpose)

            EXAMPLE
              $ discovery mirror eureka http://eureka.internal:8761/eureka
              $ discovery mirror eureka https://admin@eureka.internal/eureka \\
                  --password-file password

            \(MirrorCommand.exitCodes)
            """)

    @Argument("url", "One URL of defaultZone, like http://10.0.0.1:8761/eureka.") var url: String

    @OptionGroup var access: SourceOptions

    @OptionGroup var options: MirrorOptions

    func carryOut() throws(CommandFailure) {
        var server = try access.server("Eureka", at: url, variables: nil)
        server.asksForGzip = true
        let mirror = try Mirror(options, reading: &server)
        try mirror.run(as: options.name ?? "eureka", inZone: nil) {
            EurekaSource(server, $0, zones: mirror.zones)
        }
    }
}
