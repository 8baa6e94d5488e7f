internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire
import Glibc

/// `discovery top`: a live view of what the nodes of a cluster are doing.
struct TopCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract: "Show live what the nodes of a cluster are doing.",
        discussion: """
            Use this command to see the load of the nodes, and whether they reach each other. \
            Rates are per second, measured over the last interval. Press Ctrl-C to stop.

            The numbers come from the admin port of each node. Only programs on the same machine \
            can reach that port, unless the node's configuration sets admin.listen to another \
            address.

            EXAMPLE
              $ discovery top
              $ discovery top --admin 10.0.0.1:7172,10.0.0.2:7172 --interval 5s
              $ discovery top --once

            EXIT CODES
              0 done   3 a node does not respond   4 a setting is wrong   64 wrong usage
            """)

    @Option(
        "host:port",
        """
        Admin port of a node, or several separated by commas. Default: the environment \
        variable DISCOVERY_ADMIN, else 127.0.0.1:7172.
        """)
    var admin: String?

    @Option("time", "Time between two updates, like 500ms, 2s or 1m.")
    var interval = TimeArgument(milliseconds: 2_000)

    @Flag("Measure for one second, print the result once, and exit.") var once = false

    @OptionGroup var format: OutputOptions

    func validate() throws { try interval.check("--interval", in: 100...3_600_000) }

    /// Clears the terminal and goes to its first line.
    private static let clear = "\u{1B}[H\u{1B}[2J"

    func carryOut() throws(CommandFailure) {
        let addresses = try NodeOptions.adminAddresses(admin)
        let caller = try RegistryConnection(
            addresses, until: once ? try .usual(seconds: nil) : .none)
        // In a pipe or a file the looks are written one after the other.
        let isLive = !once && !format.json && isatty(STDOUT_FILENO) == 1
        var before = look(addresses, caller)
        while true {
            Clocks.sleep(for: once ? .second : interval.span)
            let now = look(addresses, caller)
            let view = TopView(before: before, now: now)
            let text = format.json ? view.tree.json : view.lines.joined(separator: "\n")
            try CommandOutput.write(line: isLive ? TopCommand.clear + text : text)
            if once {
                if now.allSatisfy({ $0.samples != nil }) { return }
                throw .inconclusive(now.map(\.failure).joined(separator: "\n"))
            }
            before = now
        }
    }

    private func look(_ addresses: [ServerAddress], _ caller: RegistryConnection) -> [TopView.Look]
    {
        addresses.map { address in
            do throws(CommandFailure) {
                let page = try caller.page("/metrics", at: address)
                return TopView.Look(
                    address: "\(address)", at: Clocks.monotonic, samples: MetricSamples(page),
                    failure: "")
            } catch {
                return TopView.Look(
                    address: "\(address)", at: Clocks.monotonic, samples: nil, failure: "\(error)")
            }
        }
    }
}
