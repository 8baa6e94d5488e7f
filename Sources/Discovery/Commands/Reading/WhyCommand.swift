internal import DiscoveryCommandLine
internal import DiscoveryShared
internal import DiscoveryWire
import Glibc

/// `discovery why APPID [HOSTNAME]`: what the nodes remember.
struct WhyCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "why",
        abstract: "Say why an instance is there, or why it is gone.",
        discussion: """
            Use this command when an instance has vanished, or does not get traffic. It asks all \
            nodes what they remember, prints each event with its time, and ends with the \
            instance's current state and liveness. Without a hostname it shows the events of all \
            instances of the app.

            Each node remembers the latest 50,000 events. After a restart it remembers them only \
            if it has a store.

            EXAMPLE
              $ discovery why demo.hello host-3

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var app: AppOptions

    @OptionGroup var host: HostOptions

    @OptionGroup var env: EnvOptions

    @Flag(help: "Keep printing events as they happen. Press Ctrl-C to stop.")
    var follow = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    private static let pauseSeconds: UInt32 = 1

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect()
        let env = try env.value(at: registry)
        var fields = [("env", env), ("appid", app.appID)]
        var names: InstanceNames?
        if let given = host.hostname {
            names = try InstanceNames(given, of: app.appID, env: env, at: registry)
        }
        let hostname = try names?.hostname
        if let hostname { fields.append(("hostname", hostname)) }
        var told: Set<String> = []
        while true {
            let answer = try registry.get(.why, fields).checked("")
            var story = InstanceStory(answer.data, hostname: hostname)
            if format.json {
                if told.insert(answer.data["events"].json).inserted { try format.show(answer.data) }
            } else {
                for event in story.events where told.insert(event.json).inserted {
                    try CommandOutput.write(line: Message.shown(story.line(event)))
                }
            }
            if !follow {
                if hostname == nil {
                    story.states = try StateTally.all(of: [app.appID], env: env, at: registry)[
                        app.appID]
                }
                try end(story, hostname, env, hint: names?.hint ?? "")
                let orders =
                    format.json
                    ? [] : try OrderText.sentences(of: app.appID, env: env, at: registry)
                for line in orders { try CommandOutput.write(line: Message.shown(line)) }
                return
            }
            sleep(WhyCommand.pauseSeconds)
        }
    }

    private func end(
        _ story: InstanceStory, _ hostname: String?, _ env: String, hint: String
    ) throws(CommandFailure) {
        guard let sentence = story.sentence else {
            let name = hostname.map { "\($0) of \(app.appID)" } ?? "an app \(app.appID)"
            throw .nothing(
                "no node remembers \(name) in env \(env): it has never registered, or "
                    + "that was long ago\(hint)")
        }
        if format.json { return }
        for line in sentence.split(separator: "\n") {
            try CommandOutput.write(line: Message.shown(String(line)))
        }
        if story.isFailingOpen {
            try CommandOutput.write(line: Message.shown(InstanceStory.failingOpen(app.appID)))
        }
        if !story.unheard.isEmpty {
            let nodes = story.unheard.joined(separator: ", ")
            try CommandOutput.write(
                line: Message.shown("no answer from these nodes: \(nodes)"))
        }
    }
}
