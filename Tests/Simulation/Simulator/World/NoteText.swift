import DiscoveryCore

/// A node's note, for the trace.
struct NoteText {
    var what: String
    var key: InstanceKey?
    var details: () -> String
    /// Whether the note tells of a change in the registry.
    var isChange: Bool { key != nil }

    static func of(_ note: Note) -> NoteText {
        switch note {
        case .added(let instance):
            NoteText(what: "added", key: instance.key) { " \(Trace.version(instance.version))" }
        case .replaced(let instance):
            NoteText(what: "replaced", key: instance.key) { " \(Trace.version(instance.version))" }
        case .removed(let key): NoteText(what: "removed", key: key) { "" }
        case .unlisted(let key): NoteText(what: "unlisted", key: key) { "" }
        case .survivedCancel(let instance), .reinstated(let instance):
            NoteText(what: "kept", key: instance.key) { " \(Trace.version(instance.version))" }
        case .evicted(let key, let age, _):
            NoteText(what: "evicted", key: key) { " last seen \(Trace.text(age)) s ago" }
        case .evictedElsewhere(let key, let age):
            NoteText(what: "lapsed", key: key) { " last seen \(Trace.text(age)) s ago" }
        case .ruleChanged(.drain(let key), let drain):
            NoteText(what: "drained", key: key) { " for \(Trace.text(drain.length)) s" }
        case .ruleExpired(.drain(let key)): NoteText(what: "undrained", key: key) { "" }
        case .ruleChanged(let subject, let rule):
            NoteText(what: rule.isEnd ? "ended" : "set", key: subject.key) { "" }
        case .ruleExpired(let subject): NoteText(what: "expired", key: subject.key) { "" }
        case .critical(let key, _): NoteText(what: "critical", key: key) { "" }
        case .recovered(let key): NoteText(what: "recovered", key: key) { "" }
        case .checksChanged(let key, let health):
            NoteText(what: "health", key: key) { " \(health.state)" }
        case .livenessChanged(let key, let liveness): NoteText(what: liveness.name, key: key) { "" }
        case .failingOpen(let app, let isOn):
            NoteText(what: "note", key: nil) { "\(Names.text(app)) fails open: \(isOn)" }
        default: NoteText(what: "note", key: nil) { "\(note)" }
        }
    }
}
