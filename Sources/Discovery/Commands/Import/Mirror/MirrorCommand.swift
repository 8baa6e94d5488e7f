internal import DiscoveryCommandLine

struct MirrorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mirror", abstract: "Keep a copy of the services of Consul or Eureka.",
        subcommands: [ConsulMirrorCommand.self, EurekaMirrorCommand.self])

    static let purpose = """
        The mirror never writes to its source. It runs until it is stopped, and the copies stay \
        registered after it has stopped. A copy is unlisted while its provider is registered at \
        the nodes itself.
        """

    static let exitCodes = """
        EXIT CODES
          0 done   1 --dry-run has found differences, or --prune has removed nothing
          2 refused by the registry   3 a node or the source cannot be read
          4 a file or setting is wrong   64 wrong usage
        """
}
