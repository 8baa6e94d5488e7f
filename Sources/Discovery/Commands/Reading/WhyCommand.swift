internal import ArgumentParser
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
            nodes what they remember, prints what happened with the time, and ends with the \
            current state and liveness. Without a hostname it shows the events of all instances \
            of the app.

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
            let story = InstanceStory(answer.data, hostname: hostname)
            if format.json {
                if told.insert(answer.data["events"].json).inserted { try format.show(answer.data) }
            } else {
                for event in story.events where told.insert(event.json).inserted {
                    try CommandOutput.write(line: Message.shown(story.line(event)))
                }
            }
            if !follow {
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

/// The events that the nodes remember of an instance, in words.
struct InstanceStory {
    let hostname: String?
    /// The oldest first.
    private(set) var events: [JSONTree]
    /// Those that are registered.
    private var instances: [JSONTree]
    private let isSelfPreserving: Bool
    let isFailingOpen: Bool
    /// The nodes that have not answered.
    let unheard: [String]

    /// `data`: as `why` answers.
    init(_ data: JSONTree, hostname: String?) {
        self.hostname = hostname
        events = data["events"].items
        instances = data["instances"].items
        isSelfPreserving = data["evictions_paused"] == .boolean(true)
        isFailingOpen = data["failing_open"] == .boolean(true)
        unheard = data["unheard"].items.map(\.text)
    }

    static func failingOpen(_ appID: String) -> String {
        "\(appID) fails open: too few of its instances are known to be healthy, so its "
            + "unreachable instances stay listed."
    }

    /// The zones that have, or had, an instance with this name.
    private var zones: [String] { Set((events + instances).map { $0["zone"].text }).sorted() }

    private func story(in zone: String) -> InstanceStory {
        var story = self
        story.events.removeAll { $0["zone"].text != zone }
        story.instances.removeAll { $0["zone"].text != zone }
        return story
    }

    func line(_ event: JSONTree) -> String {
        let name = hostname == nil ? "\(event["hostname"].text)  " : ""
        let zone = zones.count > 1 ? "\(event["zone"].text)  " : ""
        return "\(time(event))  \(zone)\(name)\(what(event))"
    }

    private func time(_ event: JSONTree, earlier milliseconds: Int64 = 0) -> String {
        LocalTime.text(Int(event["time"].integer / 1_000_000_000 - milliseconds / 1000))
    }

    private func what(_ event: JSONTree) -> String {
        let (author, node, text) = (event["author"].text, event["node"].text, event["text"].text)
        let by = author.isEmpty ? "" : " by \(author)"
        let at = node.isEmpty ? "" : ", at \(node)"
        switch event["kind"].text {
        case "registered": return "registered\(by)\(at)"
        case "moved":
            return "registered again with other addresses\(by)\(at) (do two programs share this "
                + "hostname?)"
        case "changed": return "changed\(by)\(at)" + (text.isEmpty ? "" : ": \(text)")
        case "cancelled": return "cancelled\(by)\(at)" + (text.isEmpty ? "" : ": \(text)")
        case "evicted":
            let silent = event["silent_milliseconds"].integer / 1000
            return "evicted: no renewal for \(silent) s"
                + (node.isEmpty ? "" : "; the last one was sent to \(node)")
                + (text.isEmpty ? "" : "; \(text)")
        case "drained": return "drained\(by)\(at): \(text)"
        case "undrained": return "put back into traffic\(by)\(at)"
        case "drain_ended": return "back in traffic, because the drain expired"
        case "refused": return "refused\(by)\(at): \(text)"
        case "critical":
            return "out of traffic: \(text)" + (node.isEmpty ? "" : ", seen by \(node)")
        case "recovered": return "no longer critical, because its client was heard again"
        case "warning": return "warning: \(text), seen by \(node)"
        case "passing": return "its checks pass, seen by \(node)"
        case let kind: return kind
        }
    }

    /// How things are now. Nil if the nodes know nothing.
    var sentence: String? {
        guard let hostname else {
            return events.isEmpty && !isFailingOpen
                ? nil : "Give a hostname to learn why one instance is there or gone."
        }
        let zones = zones
        if zones.count > 1 {
            return zones.compactMap { zone in
                story(in: zone).sentence.map { "In \(zone): \($0)" }
            }.joined(separator: "\n")
        }
        guard let state = presence(hostname) ?? absence(hostname) else { return nil }
        let now = state + liveness
        let moves = events.count { $0["kind"].text == "moved" }
        if moves < 2 { return now }
        return now
            + " It registered \(moves) times with other addresses: perhaps two programs have "
            + "this hostname."
    }

    /// Empty if the instance is not registered, or if the node is older than release 1.3.
    private var liveness: String {
        guard let name = instances.first?["liveness"].textIfAny else { return "" }
        if name != "unknown" { return " Its liveness is \(name)." }
        return " Its liveness is unknown: no node can tell whether it is alive, so it counts for "
            + "no traffic decision."
    }

    /// Nil if the instance is not registered.
    private func presence(_ hostname: String) -> String? {
        guard let instance = instances.first else { return nil }
        let silent = instance["silent_milliseconds"].integer / 1000
        if let (since, evidence) = evidence(instance["critical"]) {
            return "\(hostname) is critical since \(since), and takes no traffic: \(evidence)."
                + (instance["hidden"] == .boolean(true)
                    ? " It is left out of all lists until it answers again." : "")
        }
        if instance["drained"] == .boolean(true) {
            let reason = events.last { $0["kind"].text == "drained" }?["text"].text
            return "\(hostname) is registered, but an operator keeps it out of traffic"
                + (reason.map { ": \($0)." } ?? ".") + " discovery drains shows until when."
        }
        if let order = instance["evacuation"].textIfAny {
            return "\(hostname) is registered, but the \(order) keeps it out of traffic."
        }
        if let reason = instance["maintenance"].textIfAny {
            return "\(hostname) is in maintenance, and takes no traffic: \(reason)."
        }
        if let status = instance["override"].textIfAny, status != "UP" {
            return "\(hostname) takes no traffic: an operator has set its status to \(status)."
        }
        if let record = instance["machine"].textIfAny {
            return "\(hostname) takes no traffic: its machine is in maintenance or fails a check. "
                + "discovery why discovery.machines \(record) has more."
        }
        if instance["overdue"] == .boolean(true) {
            return "\(hostname) has not renewed for \(silent) s, "
                + (isSelfPreserving
                    ? "but is kept: too many instances stopped renewing at the same time."
                    : "and will be evicted soon.")
        }
        if instance["status"].integer != 1 {
            return "\(hostname) is registered, but takes no traffic: its status is waiting."
        }
        let state = instance["permanent"] == .boolean(true) ? "permanent" : "registered"
        if let (since, evidence) = evidence(instance["warning"]) {
            return "\(hostname) is \(state) and takes traffic, with a warning since \(since): "
                + "\(evidence)."
        }
        let checker = instance["checked_by"].text
        return "\(hostname) is \(state) and takes traffic."
            + (checker.isEmpty ? "" : " \(checker) checks it.")
    }

    private func evidence(_ health: JSONTree) -> (since: String, text: String)? {
        if health.members.isEmpty { return nil }
        let since = LocalTime.text(Int(health["since"].integer / 1_000_000_000))
        return (since, "\(health["reason"].text), seen by \(health["node"].text)")
    }

    private func absence(_ hostname: String) -> String? {
        let ends = ["cancelled", "evicted", "refused"]
        guard let last = events.last(where: { ends.contains($0["kind"].text) }) else {
            return events.isEmpty ? nil : "\(hostname) is not registered."
        }
        let author = last["author"].text
        switch last["kind"].text {
        case "cancelled" where !last["text"].text.isEmpty:
            return "\(hostname) is gone since \(time(last)), because \(last["text"].text)."
        case "cancelled":
            return
                "\(hostname) is gone because \(author.isEmpty ? "its client" : author) cancelled "
                + "it at \(time(last))."
        case "evicted":
            let heard = time(last, earlier: last["silent_milliseconds"].integer)
            return "\(hostname) is gone because it stopped renewing at \(heard)."
        default:
            return "\(hostname) is not registered because it was refused: \(last["text"].text)."
        }
    }
}
