internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire
import Glibc

/// `discovery drains`: the instances that operators keep out of traffic.
struct DrainsCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "drains",
        abstract: "Show which instances are drained, until when and why.",
        discussion: """
            EXAMPLE
              $ discovery drains

            \(CommandFailure.exitCodes)
            """)

    @Option("name", "Only drains in this env. Default: all.") var env: String?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let drains = try nodes.connect().ask(.drains).data([API.Drain].self)
            .filter { env == nil || $0.key.env == env }
        if format.json { try format.show(drains.tree.sorted) }
        if drains.isEmpty { throw .negative("no instance is drained") }
        if format.json { return }
        var table = TextTable("APP", "ENV", "ZONE", "HOSTNAME", "LEFT", "BY", "REASON")
        let now = Int64(time(nil))
        for drain in drains {
            let left = Self.text(seconds: drain.end.nanoseconds / 1_000_000_000 - now)
            let key = drain.key
            table.add(key.appid, key.env, key.zone, key.hostname, left, drain.author, drain.reason)
        }
        try table.show()
    }

    /// In minutes, or in seconds if that is less than two minutes.
    private static func text(seconds: Int64) -> String {
        if seconds < 120 { return "\(max(0, seconds))s" }
        let (hours, minutes) = (seconds / 3600, seconds / 60 % 60)
        return hours > 0 ? "\(hours)h\(minutes)m" : "\(minutes)m"
    }
}
