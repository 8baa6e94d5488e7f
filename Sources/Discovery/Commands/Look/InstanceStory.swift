internal import DiscoveryCore
internal import DiscoveryWire

/// The events that the nodes remember of an instance, in words.
struct InstanceStory {
    let hostname: String?
    private var story: API.Story
    /// The states of the app's instances, if no hostname is given.
    var states: StateCounts?
    /// The zones without a node, in which no consumer from a zone with nodes calls the instance.
    var remoteZones: Set<String> = []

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
        // A check's output may have line feeds, and must not pose as a further sentence.
        guard let now = (presence(hostname) ?? absence(hostname)).map(Message.shown) else {
            return nil
        }
        let moves = events.count { $0.kind == .moved }
        if moves < 2 { return now }
        return now
            + " It registered \(moves) times with other addresses: perhaps two programs have "
            + "this hostname."
    }

    /// Nil if the instance is not registered.
    private func presence(_ hostname: String) -> String? {
        guard let instance = story.instances.first else { return nil }
        let since = instance.critical.map { " since \(LocalTime.text($0.since))" } ?? ""
        let state = "\(hostname) is \(instance.state)\(since)"
        let drain = events.last { $0.kind == .drained }?.text
        let causes = instance.causes(drain: drain).joined(separator: "; ")
        let idle = instance.idleCause(isCalledFromNodeZones: !remoteZones.contains(instance.zone))
        let summary =
            if !instance.isListed {
                "\(state), and takes no traffic: \(causes)."
            } else if !causes.isEmpty {
                "\(state), but stays listed: \(causes)."
            } else {
                state + (idle.map { ", but \($0)." } ?? ".")
            }
        return ([summary] + remarks(on: instance).compactMap(\.self)).joined(separator: " ")
    }

    private func remarks(on instance: API.Presence) -> [String?] {
        let fate =
            story.isSelfPreserving
            ? "but keep it: too many instances miss their heartbeats"
            : "and evict it soon unless one arrives"
        // Heartbeats are not stored, so after a start the instance may have sent a later one.
        let seconds = instance.ageMilliseconds / 1000
        let overdue = "The nodes know of no heartbeat in the last \(seconds) s, \(fate)."
        let checking =
            instance.checks.isEmpty
            ? "It is not checked." : instance.checker.map { "\($0) checks it." }
        let warning = instance.causes().isEmpty ? instance.warning : nil
        let unlisted =
            instance.isSuperseded
            ? "If the provider has gone back to the mirrored registry, deregister its own "
                + "registration."
            : "It is left out of all lists until it answers again."
        return [
            instance.isUnlisted ? unlisted : nil,
            instance.isDrained ? "discovery rules shows until when." : nil,
            instance.machine.map { "discovery why discovery.machines \($0) has more." },
            warning.map {
                "It has a warning since \(LocalTime.text($0.since)): \($0.text)."
            },
            instance.isOverdue ? overdue : nil, instance.isListed ? checking : nil,
        ]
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
            let seconds = last.time.nanoseconds / 1_000_000_000 - last.ageMilliseconds / 1_000
            let heard = LocalTime.text(Int(seconds))
            return "\(hostname) is gone because the nodes know of no heartbeat since \(heard)."
        default: return "\(hostname) is not registered because it was refused: \(last.text)."
        }
    }
}
