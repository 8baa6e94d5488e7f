/// A drain or a traffic rule: an operator's decision about where requests go. Of two rules about
/// one subject, the one with the later version holds.
///
/// A new kind of rule is a case of `Subject` and the fields of its payload. `RuleTable` and
/// `Node.mergeRule` then replicate, repair, store and expire it.
package struct OperatorRule: Equatable, Sendable {
    /// What a rule is about.
    package enum Subject: Hashable, Sendable {
        /// One instance takes no traffic, whatever its client does meanwhile.
        case drain(InstanceKey)
        /// Where the callers in one zone send their requests for an app.
        case shares(AppKey, from: [UInt8])
        case spillOver(AppKey)
        /// The shares and the spill-over of an app together. Such a rule only ends earlier rules.
        case schedule(AppKey)
        /// The spill-over for the apps of an env that have none of their own.
        case envSpillOver([UInt8])
        case split(AppKey)
        case warmUp(AppKey)
        /// The warm-up for the apps of an env that have none of their own.
        case envWarmUp([UInt8])
        /// The evacuation of a zone, in all envs.
        case zone([UInt8])
        /// The evacuation of a machine. Two zones may have the same address; see `coversAllZones`.
        case machine([UInt8], zone: [UInt8])
    }

    /// How long the rule lasts from its beginning; 0 if it ends an earlier rule. `Record.age`
    /// says how long ago the beginning was.
    package var length: TimeSpan
    /// The payload of `Subject.shares`.
    package var shares: [ZoneSchedule.Share]
    /// The payload of a spill-over; 0 turns the spill-over off.
    package var percent: Int64
    package var split: Split?
    /// The payload of a warm-up: one of `windows`, or 0, which turns the warm-up off.
    package var window: TimeSpan = .zero
    /// The version with which the subject last came into force. An evacuation that is extended
    /// keeps this version, and so its rank among the other evacuations.
    package var since: RecordVersion = .zero
    package var reason: [UInt8]
    /// The operator's name in the ACL file, or else the address. For a team's traffic rule it is
    /// the team's name, because more addresses must not give a team more room for rules.
    package var author: [UInt8] = []
    /// The record of a drain states its `lifetime`; the record of a traffic rule does not.
    private var statedLifetime: TimeSpan?

    package static let endless = TimeSpan.max
    package static let drainLengthMax = 7 * TimeSpan.day
    /// How long a drain is remembered after its end, so that a delayed message cannot restart it.
    static let drainGrace = TimeSpan.minute
    /// How long a traffic rule is remembered after its end.
    static let grace = 7 * TimeSpan.day
    package static let windows = 30 * TimeSpan.second...TimeSpan.hour
    package static let reasonBytesMax = 200
    /// Clients multiply these by the weights of instances.
    package static let weightMax: Int64 = 1_000_000
    /// The limit for the zones in a rule's shares, for an app's rules with shares, and for the
    /// zones of an app that spills over. Each change of an app costs this number's square.
    package static let zonesMax = 20

    package init(
        length: TimeSpan, shares: [ZoneSchedule.Share] = [], percent: Int64 = 0,
        reason: [UInt8] = []
    ) {
        (self.length, self.shares, self.percent, self.reason) = (length, shares, percent, reason)
    }

    package static func drain(
        length: TimeSpan, lifetime: TimeSpan = .zero, reason: [UInt8], author: [UInt8]
    )
        -> OperatorRule
    {
        var drain = OperatorRule(length: length, reason: reason)
        (drain.author, drain.lifetime) = (author, lifetime)
        return drain
    }

    package var isEnd: Bool { length == .zero }

    /// The payload of a machine's evacuation: whether it also holds outside the subject's zone. It
    /// travels as `percent`.
    package var coversAllZones: Bool {
        get { percent == 100 }
        set { percent = newValue ? 100 : 0 }
    }

    /// How long nodes remember the rule from its beginning. Until then it beats any earlier rule
    /// that a node brings back from a partition or from its store. Only a drain can set it.
    package var lifetime: TimeSpan {
        get { statedLifetime ?? length.addingSaturated(Self.grace) }
        set { statedLifetime = max(length, newValue) }
    }

    /// Whether this rule changes nothing if it replaces `other`. A rule with an end moves the end.
    func repeats(_ other: OperatorRule) -> Bool {
        var same = other
        (same.since, same.author) = (since, author)
        return length == Self.endless && self == same
    }

    /// What a traffic rule says, for its event.
    func summary(about subject: Subject) -> String {
        var parts = shares.map { "\(String(decoding: $0.zone, as: UTF8.self))=\($0.weight)" }
        if !isEnd, [.spillOver, .envSpillOver].contains(subject.kind) {
            parts.append(percent == 0 ? "off" : "below \(percent) %")
        }
        if let split { parts.append(split.text) }
        if !isEnd, [.warmUp, .envWarmUp].contains(subject.kind) {
            let text = DurationText.text(milliseconds: Int(window / .millisecond))
            parts.append(window == .zero ? "off" : "over \(text)")
        }
        if !isEnd, length != Self.endless {
            parts.append("for \(DurationText.text(milliseconds: Int(length / .millisecond)))")
        }
        if !reason.isEmpty { parts.append("reason: \(String(decoding: reason, as: UTF8.self))") }
        return parts.joined(separator: ", ")
    }

    var sizeEstimate: Int {
        shares.reduce(reason.count + author.count) { $0 + $1.zone.count + 8 }
            + (split?.sizeEstimate ?? 0)
    }

    /// Released nodes compare these digests, so both formulas must stay.
    func digest(isDrain: Bool) -> UInt64 {
        func hash(_ text: [UInt8]) -> UInt64 { ByteHash.common.wide(text.span) }
        let numbers =
            isDrain
            ? [length.nanoseconds, lifetime.nanoseconds]
            : [length.nanoseconds, percent, since.rawValue] + shares.map(\.weight)
        let start =
            isDrain
            ? hash(author + [0] + reason)
            : ([reason, author] + shares.map(\.zone)).map(hash).reduce(0, ByteHash.join)
        let released = numbers.map(UInt64.init(bitPattern:)).reduce(start, ByteHash.join)
        guard split != nil || window != .zero else { return released }
        let payload = Array("\(window.nanoseconds) \(split?.text ?? "")".utf8)
        return ByteHash.join(released, hash(payload))
    }
}

extension OperatorRule.Subject {
    /// The raw value is the third field in the key of a traffic rule.
    package enum Kind: String, CaseIterable, Sendable {
        case shares = "rule"
        case drain, schedule, zone, machine, split
        case spillOver = "spill_over"
        case envSpillOver = "env_spill_over"
        case warmUp = "warm_up"
        case envWarmUp = "env_warm_up"

        /// Whether the rule changes the weights of instances.
        package var isShaping: Bool { self == .split || self == .warmUp || self == .envWarmUp }
    }

    package var kind: Kind {
        switch self {
        case .drain: .drain
        case .shares: .shares
        case .spillOver: .spillOver
        case .schedule: .schedule
        case .envSpillOver: .envSpillOver
        case .split: .split
        case .warmUp: .warmUp
        case .envWarmUp: .envWarmUp
        case .zone: .zone
        case .machine: .machine
        }
    }

    /// The app of a traffic rule about one app.
    package var app: AppKey? {
        switch self {
        case .shares(let app, _), .spillOver(let app), .schedule(let app), .split(let app),
            .warmUp(let app):
            app
        case .drain, .envSpillOver, .envWarmUp, .zone, .machine: nil
        }
    }

    /// The env of a rule about all apps of an env.
    package var env: [UInt8]? {
        switch self {
        case .envSpillOver(let env), .envWarmUp(let env): env
        case .drain, .shares, .spillOver, .schedule, .split, .warmUp, .zone, .machine: nil
        }
    }

    /// Nil unless this is an evacuation.
    package var evacuatedZone: [UInt8]? {
        switch self {
        case .zone(let zone), .machine(_, let zone): zone
        case .drain, .shares, .spillOver, .schedule, .envSpillOver, .split, .warmUp, .envWarmUp: nil
        }
    }

    /// Stands in the fields of a key that a subject has no name for.
    private static let blank = Array("*".utf8)

    /// Names must fit the fields of a key.
    package var key: InstanceKey {
        var (packed, last) = (app?.packed ?? [], Self.blank)
        var fields: [[UInt8]] = []
        switch self {
        case .drain(let instance): return instance.drain
        case .shares(_, let caller): last = caller
        case .spillOver, .schedule, .split, .warmUp: break
        case .envSpillOver(let name), .envWarmUp(let name), .zone(let name):
            fields = [name, Self.blank]
        case .machine(let host, let zone): (fields, last) = ([host, Self.blank], zone)
        }
        for field in fields + [Array(kind.rawValue.utf8), last] {
            let fits = PackedKey.append(field.span, to: &packed)
            precondition(fits, "a name in a rule is too long")
        }
        return InstanceKey(packed: packed).trafficRule
    }

    /// Nil for a kind that a later release has added.
    package init?(_ key: InstanceKey) {
        if key.isDrain {
            self = .drain(key.instance)
            return
        }
        let (first, last) = (key.packed.copy(key.env), key.packed.copy(key.hostname))
        switch Kind(rawValue: String(decoding: key.packed[key.zone.range], as: UTF8.self)) {
        case .shares: self = .shares(key.app, from: last)
        case .spillOver: self = .spillOver(key.app)
        case .schedule: self = .schedule(key.app)
        case .envSpillOver: self = .envSpillOver(first)
        case .split: self = .split(key.app)
        case .warmUp: self = .warmUp(key.app)
        case .envWarmUp: self = .envWarmUp(first)
        case .zone: self = .zone(first)
        case .machine: self = .machine(first, zone: last)
        case .drain, nil: return nil
        }
        if self.key != key { return nil }
    }

    /// For people.
    package var name: String {
        func text(_ bytes: some Collection<UInt8>) -> String {
            String(decoding: bytes, as: UTF8.self)
        }
        let app = app.map { "\(text($0.packed[$0.env.range]))/\(text($0.packed[$0.appid.range]))" }
        return switch self {
        case .drain(let key): "drain of \(text(key.packed[key.hostname.range]))"
        case .shares(_, let caller): "schedule of \(app ?? "") from \(text(caller))"
        case .spillOver: "spill-over of \(app ?? "")"
        case .schedule: "schedule of \(app ?? "")"
        case .envSpillOver(let env): "spill-over of all apps in \(text(env))"
        case .split: "split of \(app ?? "")"
        case .warmUp: "warm-up of \(app ?? "")"
        case .envWarmUp(let env): "warm-up of all apps in \(text(env))"
        case .zone(let zone): "evacuation of zone \(text(zone))"
        case .machine(let host, let zone):
            "evacuation of machine \(text(host))" + (zone.isEmpty ? "" : " in \(text(zone))")
        }
    }
}

extension InstanceKey {
    /// Whether this key of a traffic rule is that of a split.
    package var isOfSplit: Bool {
        packed[zone.range].elementsEqual(OperatorRule.Subject.Kind.split.rawValue.utf8)
    }
}
