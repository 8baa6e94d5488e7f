internal import DiscoveryCommandLine
internal import DiscoveryCore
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
            instance's current state and its cause. Without a hostname it shows the events of all \
            instances of the app.

            The events include the traffic rules that can take the instance out, also those that \
            have ended. A first line says if older events are missing.

            EXAMPLE
              $ discovery why demo.hello host-3

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var app: AppOptions

    @OptionGroup var host: HostOptions

    @OptionGroup var env: EnvOptions

    @Flag("Keep printing events as they happen. Press Ctrl-C to stop.") var follow = false

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    private static let pauseSeconds: UInt32 = 1

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect(isFollowing: follow)
        let app = try env.app(app.appID, at: registry)
        let names = try host.hostname.map { given throws(CommandFailure) in
            try InstanceNames(given, of: app, at: registry)
        }
        let hostname = try names?.hostname
        var told: Set<String> = []
        while true {
            let response = try registry.ask(.why, app.fields + [("hostname", hostname ?? "")])
            let data = try response.data(API.Story.self)
            var story = InstanceStory(data, hostname: hostname)
            if !format.json {
                if told.isEmpty, let cut = data.cutUntil.map(LocalTime.text) {
                    told.insert(cut)
                    try CommandOutput.show([
                        "The history is cut: events up to \(cut) may be missing."
                    ])
                }
                let news = data.events.filter { told.insert($0.tree.json).inserted }
                try CommandOutput.show(news.map(story.line))
            } else if told.insert(data.events.tree.json).inserted {
                try format.show(response.rawData)
            }
            if follow {
                sleep(Self.pauseSeconds)
                continue
            }
            if hostname == nil {
                story.states = try StateCounts.all(of: [app.appid], env: app.env, at: registry)[
                    app.appid]
            } else if !format.json {
                story.remoteZones = try remoteZones(of: data.instances, app, at: registry)
            }
            if let sentence = story.sentence, !format.json {
                try CommandOutput.show(
                    sentence.split(separator: "\n").map(String.init)
                        + (data.isFailingOpen ? [InstanceStory.failingOpen(app.appid)] : [])
                        + (try RuleList.sentences(of: app, at: registry)))
            }
            if let refusal = format.json ? nil : refusal(of: app, at: registry) {
                try CommandOutput.show([refusal])
            }
            guard data.unheard.isEmpty else {
                let nodes = data.unheard.joined(separator: ", ")
                throw .inconclusive("no answer from these nodes, which may know more: \(nodes)")
            }
            if story.sentence != nil { return }
            if hostname == nil { app.suggestOthers(at: registry) }
            let name = hostname.map { "\($0) of \(app.appid)" } ?? "an app \(app.appid)"
            throw .negative(
                "no node remembers \(name) in env \(app.env): it has never registered, or "
                    + "that was long ago\(names?.hint ?? "")")
        }
    }

    /// A refused write leaves no event, so only the problems tell of it.
    private func refusal(of app: API.AppName, at registry: RegistryConnection) -> String? {
        let status: API.Status
        do { status = try registry.ask(.status).data() } catch { return nil }
        let problem = (status.problems + status.peerProblems).first { problem in
            problem.kind == Problem.Kind.writesRefused.rawValue
                && problem.apps.contains { ($0.env, $0.appid) == (app.env, app.appid) }
        }
        return problem.map { _ in
            "The ACLs keep refusing the writes of \(app.appid). Give its programs a token that may "
                + "write it. The nodes' logs name the callers."
        }
    }

    /// Finds a mistyped zone: it has no node, and no consumer in a zone with nodes calls it.
    private func remoteZones(
        of instances: [API.Presence], _ app: API.AppName, at registry: RegistryConnection
    ) throws(CommandFailure) -> Set<String> {
        let nodes = try registry.ask(.nodes, [("all_zones", "true")]).data([API.Node].self)
        let nodeZones = Set(nodes.map(\.zone))
        var remote = Set(instances.filter(\.isListed).map(\.zone)).subtracting(nodeZones)
        for zone in nodeZones where !remote.isEmpty {
            let response = try registry.ask(.balance, app.fields + [("zone", zone)])
            if response.code == .success {
                remote.subtract(try response.data(API.Balance.self).targets.map(\.zone))
            }
        }
        return remote
    }
}
