import DiscoveryCore

extension Options {
    /// A world in which only what the script says goes wrong. Each provider registers when the
    /// script tells it to, at a node of its home zone, and then renews for as long as it lives.
    static func scripted(
        nodes: [Int], bilibiliNodes: [Int] = [], providers: Int = 4, watchers: Int = 6,
        seconds: Int = 60, script: [(at: TimeSpan, fault: Fault)]
    ) -> Options {
        var options = Options(seed: 7)
        options.nodes = nodes
        options.bilibiliNodes = bilibiliNodes
        options.providers = providers
        options.watchers = watchers
        options.apps = 2
        options.seconds = seconds
        options.lease = 90 * TimeSpan.second
        options.ceiling = TimeSpan.hour
        options.pollHold = 8 * TimeSpan.second
        options.faults = []
        options.isQuiet = true
        options.script = script
        return options
    }
}
