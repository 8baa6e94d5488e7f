package import DiscoveryCore

/// Reads a scheduler file: JSON, for one application in one env, or a list of such objects.
///
/// Both forms of bilibili/discovery are accepted: `clients`, as in its release 1.2, and `zones`, a
/// list of `src` and `dst`, as in the file for all apps of its release 1.1. As in Go, null is
/// the empty value of any key.
package enum ScheduleReader {
    /// The limit for one schedule, which is repeated in every answer about its application.
    package static let bytesMax = 65_536
    package static let fileBytesMax = 1 << 20
    package static let weightRange = 0...Int64(Int32.max)

    package struct Content: Sendable {
        package var schedules: [Scheduled] = []
        /// Whether the file is a list of apps. The clients of such a file read the shape `array`.
        package var isList = false

        package init(isList: Bool = false) { self.isList = isList }
    }

    /// Throws a sentence that names the key, what was found, and what is allowed.
    package static func read(
        _ text: Span<UInt8>, shape: SchedulerShape
    ) throws(Rejection) -> Content {
        var parser = JSONParser("the file")
        let tree = try parser.tree(text)
        try parser.end(text)
        if let (name, offset) = parser.duplicate {
            throw Rejection(
                "the key \(Message.quote(name)) appears twice in the object at "
                    + TextPlace.name(of: offset, in: text))
        }
        var (content, apps) = (Content(isList: tree.itemsIfAny != nil), Set<AppKey>())
        for (index, item) in (tree.itemsIfAny ?? [tree]).enumerated() {
            do throws(Rejection) {
                let scheduled = try schedule(item, content.isList ? "the item" : "the file", shape)
                guard apps.insert(scheduled.app).inserted else {
                    throw Rejection("an earlier item has the same app_id and env")
                }
                content.schedules.append(scheduled)
            } catch {
                throw content.isList ? Rejection("item \(index + 1): \(error.message)") : error
            }
        }
        return content
    }

    private static func schedule(_ tree: JSONTree, _ name: String, _ shape: SchedulerShape)
        throws(Rejection) -> Scheduled
    {
        guard case .object(let members) = tree else {
            throw File.wrong(
                name, tree.found,
                allowed: "an object with app_id, env and clients, for one application")
        }
        var file = File()
        for member in members { try file.take(member.name, member.value) }
        return try file.scheduled(shape)
    }

    private struct File {
        private var appid: [UInt8]?
        private var env: [UInt8]?
        private var remark: [UInt8] = []
        private var rules: [ZoneSchedule.Rule]?
        /// `clients` or `zones`: the key with the rules, or else a key that is null.
        private var form: String?

        mutating func take(_ name: String, _ value: JSONTree) throws(Rejection) {
            switch name {
            case "app_id": appid = try Self.name(value, name)
            case "env": env = try Self.name(value, name)
            case "remark" where value == .null: break
            case "clients" where value == .null, "zones" where value == .null: form = form ?? name
            case "remark":
                guard case .text(let text) = value else {
                    throw Self.wrong(name, value.found, allowed: "a string")
                }
                remark = Array(text.utf8)
            case "clients", "zones":
                guard rules == nil else {
                    throw Rejection("the file has both clients and zones: use only one of them")
                }
                form = name
                rules = try name == "clients" ? Self.clients(value) : Self.zones(value)
            default:
                throw Rejection(
                    "there is no key \(Message.quote(name)); the keys are app_id, env, clients (or "
                        + "zones) and remark")
            }
        }

        func scheduled(_ shape: SchedulerShape) throws(Rejection) -> Scheduled {
            guard let appid else { throw Self.wrong("app_id", "missing", allowed: Self.nameRule) }
            guard let env else { throw Self.wrong("env", "missing", allowed: Self.nameRule) }
            guard let form else {
                throw Self.wrong("clients", "missing", allowed: Self.clientsRule)
            }
            guard let app = AppKey(env: env, appid: appid) else {
                throw Self.wrong("app_id", "too long", allowed: Self.nameRule)
            }
            let schedule = ZoneSchedule(
                rules: rules ?? [], remark: remark, shape: shape,
                isArray: shape == .auto && form == "zones")
            guard schedule.encoded.count <= ScheduleReader.bytesMax else {
                throw Rejection(
                    "the schedule takes \(schedule.encoded.count) bytes in each answer; at most "
                        + "\(ScheduleReader.bytesMax) are allowed")
            }
            return Scheduled(app: app, schedule: schedule)
        }

        // MARK: Values

        private static let nameRule =
            "a name of at most \(KeyField.bytesMax) bytes without control characters"
        private static let clientsRule =
            "an object like {\"sh001\": {\"zones\": {\"sh001\": {\"weight\": 3}}}}"
        private static let zonesRule =
            "a list like [{\"src\": \"sh001\", \"dst\": {\"sh001\": 3}}]"
        private static let weightRule =
            "a whole number from \(weightRange.lowerBound) to \(weightRange.upperBound)"

        static func wrong(
            _ key: String, _ found: String, allowed: String
        ) -> Rejection {
            Rejection(Message.wrong(key, found, mustBe: allowed))
        }

        private static func name(_ value: JSONTree, _ key: String) throws(Rejection) -> [UInt8] {
            guard case .text(let text) = value else {
                throw wrong(key, value.found, allowed: nameRule)
            }
            return try name(text, key)
        }

        private static func name(_ text: String, _ key: String) throws(Rejection) -> [UInt8] {
            let bytes = Array(text.utf8)
            guard KeyField.isSound(bytes.span), bytes.count <= KeyField.bytesMax else {
                throw wrong(key, JSONTree.quoted(text), allowed: nameRule)
            }
            if KeyField.isPadded(text) {
                throw wrong(key, JSONTree.quoted(text), allowed: KeyField.unpaddedRule)
            }
            return bytes
        }

        private static func weight(_ value: JSONTree, _ key: String) throws(Rejection) -> Int64 {
            if value == .null { return 0 }
            guard case .integer(let weight) = value, weightRange.contains(weight) else {
                throw wrong(key, value.found, allowed: weightRule)
            }
            return weight
        }

        private static func members(
            _ value: JSONTree, _ key: String, allowed: String
        ) throws(Rejection) -> [JSONTree.Member] {
            if value == .null { return [] }
            guard case .object(let members) = value else {
                throw wrong(key, value.found, allowed: allowed)
            }
            return members
        }

        /// The value of the member `name`, which must be the only one.
        private static func only(
            _ name: String, of value: JSONTree, _ key: String
        ) throws(Rejection) -> JSONTree {
            if value == .null { return .null }
            let members = try members(value, key, allowed: "an object with the key \(name)")
            for member in members where member.name != name {
                throw Rejection(
                    "there is no key \(Message.quote(member.name)) in \(key); the only key is "
                        + name)
            }
            guard let member = members.first else {
                throw wrong(key, "empty", allowed: "an object with the key \(name)")
            }
            return member.value
        }

        // MARK: Forms

        /// `{"sh001": {"zones": {"sh002": {"weight": 1}}}}`.
        private static func clients(
            _ value: JSONTree
        ) throws(Rejection) -> [ZoneSchedule.Rule] {
            var rules: [ZoneSchedule.Rule] = []
            for client in try members(value, "clients", allowed: clientsRule) {
                let key = "clients.\(Message.quote(client.name))"
                let caller = try name(client.name, "a zone in clients")
                let zones = try only("zones", of: client.value, key)
                var shares: [ZoneSchedule.Share] = []
                for zone in try members(zones, "\(key).zones", allowed: "an object of zones") {
                    let place = "\(key).zones.\(Message.quote(zone.name))"
                    let weight = try only("weight", of: zone.value, place)
                    shares.append(
                        ZoneSchedule.Share(
                            zone: try name(zone.name, "a zone in \(key).zones"),
                            weight: try self.weight(weight, "\(place).weight")))
                }
                rules.append(ZoneSchedule.Rule(caller: caller, shares: shares))
            }
            return rules
        }

        /// `[{"src": "sh001", "dst": {"sh002": 1}}]`.
        private static func zones(
            _ value: JSONTree
        ) throws(Rejection) -> [ZoneSchedule.Rule] {
            guard case .list(let items) = value else {
                throw wrong("zones", value.found, allowed: zonesRule)
            }
            var rules: [ZoneSchedule.Rule] = []
            for (index, item) in items.enumerated() {
                let rule = try rule(item, "zones[\(index)]")
                guard !rules.contains(where: { $0.caller == rule.caller }) else {
                    throw wrong(
                        "zones[\(index)].src", "a zone that has a rule already",
                        allowed: "another one")
                }
                rules.append(rule)
            }
            return rules
        }

        private static func rule(
            _ value: JSONTree, _ key: String
        ) throws(Rejection) -> ZoneSchedule.Rule {
            var caller: [UInt8]?
            var shares: [ZoneSchedule.Share]?
            for member in try members(value, key, allowed: "an object with src and dst") {
                switch member.name {
                case "src": caller = try name(member.value, "\(key).src")
                case "dst": shares = try self.shares(member.value, "\(key).dst")
                default:
                    throw Rejection(
                        "there is no key \(Message.quote(member.name)) in \(key); the keys are src "
                            + "and dst")
                }
            }
            guard let caller, let shares else {
                throw wrong(key, "incomplete", allowed: "an object with src and dst")
            }
            return ZoneSchedule.Rule(caller: caller, shares: shares)
        }

        private static func shares(
            _ value: JSONTree, _ key: String
        ) throws(Rejection) -> [ZoneSchedule.Share] {
            var shares: [ZoneSchedule.Share] = []
            for zone in try members(value, key, allowed: "an object of zones and weights") {
                shares.append(
                    ZoneSchedule.Share(
                        zone: try name(zone.name, "a zone in \(key)"),
                        weight: try weight(zone.value, "\(key).\(Message.quote(zone.name))")))
            }
            return shares
        }
    }
}
