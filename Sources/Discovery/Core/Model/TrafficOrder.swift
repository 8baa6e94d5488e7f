/// An operator's decision about where requests go. Of two orders about one subject the later holds.
package struct TrafficOrder: Equatable, Sendable {
    /// What an order is about.
    package enum Subject: Hashable, Sendable {
        /// Where the callers in one zone send their requests for an app.
        case rule(AppKey, from: [UInt8])
        case spillOver(AppKey)
        /// All rules and the spill-over of an app. Such an order only ends those before it.
        case schedule(AppKey)
        /// The spill-over of those apps of an env that have none of their own.
        case envSpillOver([UInt8])
        /// An evacuation, in all envs.
        case zone([UInt8])
        /// An evacuation. Two zones may have the same address.
        case machine([UInt8], zone: [UInt8])
    }

    /// How long the order lasts from its beginning, nanoseconds; 0 if it ends an earlier one.
    /// `Record.silence` says how long ago the beginning was.
    package var length: Int64
    /// For a rule.
    package var shares: [ZoneSchedule.Share]
    /// For a spill-over; 0: off.
    package var percent: Int64
    /// The version with which the subject last came into force. An evacuation that is extended
    /// keeps it, and so its rank among the others.
    package var since: Int64 = 0
    package var reason: [UInt8]
    /// The address of the operator that gave the order, or the name of the team: more addresses
    /// must not give a team more room for orders.
    package var author: [UInt8] = []

    package static let endless = Int64.max
    /// How long an order is remembered after its end, so that a node which was away cannot bring an
    /// earlier one back.
    package static let remembered = 7 * Duration.day
    /// Clients multiply these by the weights of instances.
    package static let weightMax: Int64 = 1_000_000
    /// The shares of a rule, the rules of an app, and the zones of an app that spills over. A
    /// schedule is derived anew at each change of its app, at the cost of this number's square.
    package static let zonesMax = 20

    package init(
        length: Int64, shares: [ZoneSchedule.Share] = [], percent: Int64 = 0, reason: [UInt8] = []
    ) {
        (self.length, self.shares, self.percent, self.reason) = (length, shares, percent, reason)
    }

    package var isEnd: Bool { length == 0 }
    var lifetime: Int64 { length.addingSaturated(Self.remembered) }
    var sizeEstimate: Int { shares.reduce(reason.count + author.count) { $0 + $1.zone.count + 8 } }

    var digest: UInt64 {
        let texts = ([reason, author] + shares.map(\.zone)).map { ByteHash.common.wide($0.span) }
        let numbers = ([length, percent, since] + shares.map(\.weight)).map(
            UInt64.init(bitPattern:))
        return (texts + numbers).reduce(0, ByteHash.join)
    }
}

extension TrafficOrder.Subject {
    /// The third field of a key.
    package enum Kind: String, CaseIterable, Sendable {
        case rule, schedule, zone, machine
        case spillOver = "spill_over"
        case envSpillOver = "env_spill_over"
    }

    package var kind: Kind {
        switch self {
        case .rule: .rule
        case .spillOver: .spillOver
        case .schedule: .schedule
        case .envSpillOver: .envSpillOver
        case .zone: .zone
        case .machine: .machine
        }
    }

    /// Nil for a subject that concerns many apps.
    package var app: AppKey? {
        switch self {
        case .rule(let app, _), .spillOver(let app), .schedule(let app): app
        case .envSpillOver, .zone, .machine: nil
        }
    }

    /// Nil unless this is an evacuation.
    package var evacuatedZone: [UInt8]? {
        switch self {
        case .zone(let zone), .machine(_, let zone): zone
        case .rule, .spillOver, .schedule, .envSpillOver: nil
        }
    }

    /// Stands in the fields of a key that a subject has no name for.
    private static let blank = Array("*".utf8)

    /// Names must fit the fields of a key.
    package var key: InstanceKey {
        var (packed, last) = (app?.packed ?? [], Self.blank)
        var fields: [[UInt8]] = []
        switch self {
        case .rule(_, let caller): last = caller
        case .spillOver, .schedule: break
        case .envSpillOver(let name), .zone(let name): fields = [name, Self.blank]
        case .machine(let host, let zone): (fields, last) = ([host, Self.blank], zone)
        }
        for field in fields + [Array(kind.rawValue.utf8), last] {
            let fits = PackedKey.append(field.span, to: &packed)
            precondition(fits, "a name in an order is too long")
        }
        return InstanceKey(packed: packed).trafficOrder
    }

    /// Nil for a kind that a later release has added.
    package init?(_ key: InstanceKey) {
        let (first, last) = (key.packed.copy(key.env), key.packed.copy(key.hostname))
        switch Kind(rawValue: String(decoding: key.packed[key.zone.range], as: UTF8.self)) {
        case .rule: self = .rule(key.app, from: last)
        case .spillOver: self = .spillOver(key.app)
        case .schedule: self = .schedule(key.app)
        case .envSpillOver: self = .envSpillOver(first)
        case .zone: self = .zone(first)
        case .machine: self = .machine(first, zone: last)
        case nil: return nil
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
        case .rule(_, let caller): "schedule of \(app ?? "") from \(text(caller))"
        case .spillOver: "spill-over of \(app ?? "")"
        case .schedule: "schedule of \(app ?? "")"
        case .envSpillOver(let env): "spill-over of all apps in \(text(env))"
        case .zone(let zone): "evacuation of zone \(text(zone))"
        case .machine(let host, let zone):
            "evacuation of machine \(text(host))" + (zone.isEmpty ? "" : " in \(text(zone))")
        }
    }
}
