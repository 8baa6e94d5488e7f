internal import DiscoveryCore
internal import DiscoveryWire

/// The events that the nodes remember of an instance, in words.
struct InstanceStory {
    let hostname: String?
    private var story: API.Story
    /// The states of the app's instances, if no hostname is given.
    var states: StateTally?

    init(_ story: API.Story, hostname: String?) { (self.story, self.hostname) = (story, hostname) }

    var events: [API.Event] { story.events }

    static func failingOpen(_ appID: String) -> String {
        "\(appID) fails open: too few of its instances are known to be healthy, so its "
            + "unreachable instances stay listed."
    }

    /// The zones that have, or had, an instance with this name.
    private var zones: [String] {
        Set(events.filter(\.rule.isEmpty).map(\.zone) + story.instances.map(\.zone)).sorted()
    }

    private func part(in zone: String) -> InstanceStory {
        var part = self
        part.story.events.removeAll { $0.zone != zone }
        part.story.instances.removeAll { $0.zone != zone }
        return part
    }

    func line(_ event: API.Event) -> String {
        let names =
            (zones.count > 1 ? [event.zone] : []) + (hostname == nil ? [event.hostname] : [])
        return ([LocalTime.text(event.time)] + (event.rule.isEmpty ? names : []) + [event.sentence])
            .joined(separator: "  ")
    }

    /// How things are now. Nil if the nodes know nothing.
    var sentence: String? {
        guard let hostname else {
            if events.isEmpty, !story.isFailingOpen, states == nil { return nil }
            return (states.map { "Instances: \($0.text).\n" } ?? "")
                + "Give a hostname to learn why one instance is there or gone."
        }
        let zones = zones
        if zones.count > 1 {
            return zones.compactMap { zone in
                part(in: zone).sentence.map { "In \(zone): \($0)" }
            }.joined(separator: "\n")
        }
        guard let state = presence(hostname) ?? absence(hostname) else { return nil }
        let now = state + liveness
        let moves = events.count { $0.kind == .moved }
        if moves < 2 { return now }
        return now
            + " It registered \(moves) times with other addresses: perhaps two programs have "
            + "this hostname."
    }

    /// Empty if the instance is not registered, or if the node is older than release 1.3.
    private var liveness: String {
        guard let name = story.instances.first?.liveness else { return "" }
        if name != "unknown" { return " Its liveness is \(name)." }
        return " Its liveness is unknown: no node can tell whether it is alive, so it counts for "
            + "no traffic decision."
    }

    /// Nil if the instance is not registered.
    private func presence(_ hostname: String) -> String? {
        guard let instance = story.instances.first else { return nil }
        let silent = instance.silentMilliseconds / 1000
        if instance.isSuperseded {
            return
                "\(hostname) is an unlisted copy, because its provider has its own registration, "
                + "or a newer copy. If the provider has gone back to the mirrored registry, "
                + "deregister its own registration."
        }
        if let finding = instance.critical {
            let state = instance.state ?? "critical"
            return "\(hostname) is \(state) since \(finding.time), and takes no traffic: "
                + "\(finding.text)."
                + (instance.isUnlisted
                    ? " It is left out of all lists until it answers again." : "")
        }
        if instance.isDrained {
            let reason = events.last { $0.kind == .drained }?.text
            return "\(hostname) is drained: it is kept out of traffic on purpose"
                + (reason.map { ": \($0)." } ?? ".") + " discovery drains shows until when."
        }
        if let order = instance.evacuation {
            return "\(hostname) is evacuated: the \(order) keeps it out of traffic."
        }
        if let rule = instance.split {
            return "\(hostname) is excluded: the \(rule) gives it 0 % of the requests."
        }
        if let reason = instance.maintenance {
            return "\(hostname) is in maintenance, and takes no traffic: \(reason)."
        }
        if let status = instance.override, status != "UP" {
            return "\(hostname) takes no traffic: an operator has set its status to \(status)."
        }
        if let record = instance.machine {
            return "\(hostname) takes no traffic: its machine is in maintenance or fails a check. "
                + "discovery why discovery.machines \(record) has more."
        }
        if instance.isOverdue {
            return "\(hostname) has not renewed for \(silent) s, "
                + (story.isSelfPreserving
                    ? "but is kept: too many instances stopped renewing at the same time."
                    : "and will be evicted soon.")
        }
        if instance.status != 1 {
            return "\(hostname) is registered, but takes no traffic: its status is waiting."
        }
        if !instance.hasShare {
            return "\(hostname) is listed, but gets no requests: the schedule gives zone "
                + "\(instance.zone) a share of 0 from every known zone."
        }
        let state = instance.isPermanent ? "permanent" : "registered"
        if let finding = instance.warning {
            return "\(hostname) is \(state) and takes traffic, with a warning since "
                + "\(finding.time): \(finding.text)."
        }
        return "\(hostname) is \(state) and takes traffic."
            + (instance.checker.map { " \($0) checks it." } ?? "")
    }

    private func absence(_ hostname: String) -> String? {
        let ends: [Event.Kind?] = [.cancelled, .evicted, .refused]
        guard let last = events.last(where: { ends.contains($0.kind) }) else {
            return events.isEmpty ? nil : "\(hostname) is not registered."
        }
        let time = LocalTime.text(last.time)
        switch last.kind {
        case .cancelled where !last.text.isEmpty:
            return "\(hostname) is gone since \(time), because \(last.text)."
        case .cancelled:
            let author = last.actor ?? "its client"
            return "\(hostname) is gone because \(author) deregistered it at \(time)."
        case .evicted:
            let seconds = last.time.nanoseconds / 1_000_000_000 - last.silentMilliseconds / 1_000
            let heard = LocalTime.text(Int(seconds))
            return "\(hostname) is gone because it stopped renewing at \(heard)."
        default: return "\(hostname) is not registered because it was refused: \(last.text)."
        }
    }
}

extension API.Finding {
    fileprivate var time: String { LocalTime.text(since) }
    fileprivate var text: String { "\(reason), seen by \(node)" }
}
