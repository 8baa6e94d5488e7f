internal import DiscoveryCore
internal import DiscoveryWire

/// The events that the nodes remember of an instance, in words.
struct InstanceStory {
    let hostname: String?
    /// The oldest first.
    private(set) var events: [JSONTree]
    /// The registered instances with this hostname.
    private var instances: [JSONTree]
    /// The states of the app's instances, if no hostname is given.
    var states: StateTally?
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
    private var zones: [String] {
        Set((events + instances).filter { $0["rule"] == .null }.map { $0["zone"].text }).sorted()
    }

    private func story(in zone: String) -> InstanceStory {
        var story = self
        story.events.removeAll { $0["zone"].text != zone }
        story.instances.removeAll { $0["zone"].text != zone }
        return story
    }

    func line(_ event: JSONTree) -> String {
        let what = EventText(event).sentence
        if event["rule"].textIfAny != nil { return "\(time(event))  \(what)" }
        let name = hostname == nil ? "\(event["hostname"].text)  " : ""
        let zone = zones.count > 1 ? "\(event["zone"].text)  " : ""
        return "\(time(event))  \(zone)\(name)\(what)"
    }

    private func time(_ event: JSONTree, earlier milliseconds: Int64 = 0) -> String {
        LocalTime.text(Int(event["time"].integer / 1_000_000_000 - milliseconds / 1000))
    }

    /// How things are now. Nil if the nodes know nothing.
    var sentence: String? {
        guard let hostname else {
            if events.isEmpty, !isFailingOpen, states == nil { return nil }
            return (states.map { "Instances: \($0.text).\n" } ?? "")
                + "Give a hostname to learn why one instance is there or gone."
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
            let state = instance["state"].textIfAny ?? "critical"
            return "\(hostname) is \(state) since \(since), and takes no traffic: \(evidence)."
                + (instance["hidden"] == .boolean(true)
                    ? " It is left out of all lists until it answers again." : "")
        }
        if instance["drained"] == .boolean(true) {
            let reason = events.last { $0["kind"].text == "drained" }?["text"].text
            return "\(hostname) is drained: it is kept out of traffic on purpose"
                + (reason.map { ": \($0)." } ?? ".") + " discovery drains shows until when."
        }
        if let order = instance["evacuation"].textIfAny {
            return "\(hostname) is evacuated: the \(order) keeps it out of traffic."
        }
        if let rule = instance["split"].textIfAny {
            return "\(hostname) is excluded: the \(rule) gives it 0 % of the requests."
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
        if instance["has_share"] == .boolean(false) {
            return "\(hostname) is listed, but gets no requests: the schedule gives zone "
                + "\(instance["zone"].text) a share of 0 from every known zone."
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
        switch last["kind"].text {
        case "cancelled" where !last["text"].text.isEmpty:
            return "\(hostname) is gone since \(time(last)), because \(last["text"].text)."
        case "cancelled":
            let author = EventText(last).author ?? "its client"
            return "\(hostname) is gone because \(author) deregistered it at \(time(last))."
        case "evicted":
            let heard = time(last, earlier: last["silent_milliseconds"].integer)
            return "\(hostname) is gone because it stopped renewing at \(heard)."
        default:
            return "\(hostname) is not registered because it was refused: \(last["text"].text)."
        }
    }
}
