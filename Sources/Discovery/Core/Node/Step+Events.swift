/// The event of a commit. Nodes that make the same change give it the same version, by which
/// `EventIndex` keeps one event of all. A request that an ACL denies makes no commit, and so no
/// event.
extension Step {
    mutating func record(_ change: Node.Change, from old: Instance, to new: Instance) {
        let key = new.key
        switch change {
        case .write(let record, _, let spec, _):
            if !old.holdsSame(spec.content, spec.status) { recordWrite(record, from: old, to: new) }
        case .conditions(let conditions, let news):
            if let crash = conditions.crash, old.conditions.crash == nil {
                record(
                    .critical, key, version: new.version, origin: crash.observer,
                    text: crash.reason.text, at: crash.since.time)
            } else if conditions.crash == nil, old.conditions.crash != nil,
                new.declared.lifetime != .permanent
            {
                record(.recovered, key, version: new.version)
            }
            if let news { record(news.state, news.reason.text, of: key, from: news) }
        // A rule is one event, however many instances it moves.
        case .exclusion, .weight, .start, .version, .redated, .reissue: break
        }
    }

    /// `news`: the change of the machine's record.
    mutating func record(_ machine: MachineRecords?, of old: Instance, from news: Health) {
        if (machine?.obstacle == nil) == (old.conditions.machine?.obstacle == nil) { return }
        // A record that is removed has the version of its last write, however old that is.
        guard let obstacle = machine?.obstacle else {
            return record(.passing, old.key, version: news.since, origin: news.observer)
        }
        record(.critical, Self.text(ofObstacle: obstacle), of: old.key, from: news)
    }

    /// What a Consul client reports of a TTL check is a change of health, or only a note.
    private mutating func recordWrite(_ write: Record, from old: Instance, to new: Instance) {
        let (before, after, reports) = (old.content, new.content, OperatorActions.reportsKey)
        guard before.value(for: reports) != after.value(for: reports),
            before.removing(reports) == after.removing(reports)
        else {
            return record(
                before.hasSameAddresses(as: after) ? .changed : .moved, write.key,
                version: write.version, origin: write.origin, text: old.changes(to: new))
        }
        guard case let state = after.reportedState, state != before.reportedState else { return }
        let text = state == .passing ? "" : "its client has reported a check as \(state.name)"
        let news = Health(writeOf: write.version, at: write.origin)
        record(state, Array(text.utf8), of: write.key, from: news)
    }

    private mutating func record(
        _ state: Health.State, _ text: [UInt8], of key: InstanceKey, from news: Health
    ) {
        let kind: Event.Kind =
            switch state {
            case .passing: .passing
            case .warning: .warning
            case .critical: .critical
            }
        record(
            kind, key, version: news.since, origin: news.observer, text: text, at: news.since.time)
    }

    private static func text(ofObstacle record: Instance) -> [UInt8] {
        let name = String(decoding: record.key.packed[record.key.hostname.range], as: UTF8.self)
        let reason = record.conditions.health.map {
            String(decoding: $0.reason.text, as: UTF8.self)
        }
        return Event.text("\(name) keeps its machine out" + (reason.map { ": \($0)" } ?? ""))
    }
}

extension Node.Change {
    /// Where and when the change was made, if this node is to record what follows from it.
    var news: Health? {
        switch self {
        case .write(let record, _, _, _): Health(writeOf: record.version, at: record.origin)
        case .conditions(_, let news): news
        default: nil
        }
    }
}

extension Health {
    /// Stands for a write where only the version and the node of a result matter.
    init(writeOf version: RecordVersion, at origin: [UInt8]) {
        self.init(.passing, reason: .none, observer: origin, since: version)
    }
}

extension Step {
    /// Warns of what a client has probably not meant.
    mutating func logSlips(of instance: Instance) {
        let key = instance.key
        func look(at text: ArraySlice<UInt8>, _ field: String) {
            if text.isPadded { log(.padded(key, field: field), about: key.app, cause: field) }
        }
        look(at: key.packed[key.env.range], "env")
        look(at: key.packed[key.appid.range], "appid")
        look(at: key.packed[key.zone.range], "zone")
        look(at: key.packed[key.hostname.range], "hostname")
        look(at: instance.content.programVersion, "version")
        look(at: instance.content.value(for: InstanceContent.versionKey) ?? [], "version")
        guard let weight = instance.shown.invalidWeight else { return }
        log(.invalidWeight(key, weight), throttledAs: "weight")
    }
}
