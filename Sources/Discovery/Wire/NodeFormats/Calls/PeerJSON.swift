import DiscoveryCore

/// The answers of other nodes in JSON. If an entry does not look like an instance, only that entry
/// is left out. A bilibili node would reject the whole answer.
enum PeerJSON {
    /// The answer to register, renew, cancel, set and nodes, and every refusal.
    struct Answer: JSONReadable {
        var code: Int
        var message: String
        /// Nil if `data` is missing or no instance. A blank instance is not nil, but has no
        /// `record`.
        var instance: HeldInstance?

        init?(_ tree: JSONTree) {
            let message = tree["message"]
            guard let code = tree["code"].integerIfAny,
                message == .null || message.textIfAny != nil
            else { return nil }
            self.code = Int(code)
            self.message = message.text
            instance = HeldInstance(tree["data"])
        }
    }

    struct All: JSONReadable {
        var code: Int
        /// Sorted by application, so that equal answers are read alike. Nil if `data` is not an
        /// object.
        var instances: [JSONTree]?

        init?(_ tree: JSONTree) {
            guard let answer = Answer(tree) else { return nil }
            code = answer.code
            instances = tree["data"].membersIfAny?.flatMap { app -> [JSONTree] in
                // An application whose value is not a list counts as one entry that is not an
                // instance.
                app.value.itemsIfAny ?? [.null]
            }
        }
    }

    /// All fields of an instance but `latest_timestamp`, which each node makes itself.
    struct HeldInstance: JSONReadable {
        var region: String
        var zone: String
        var env: String
        var appid: String
        var hostname: String
        /// Empty in a blank instance.
        var addrs: [String]
        var version: String
        var metadata: [InstanceContent.Entry]
        var status: Int64
        var registered: WallTime
        var up: WallTime
        var renewed: WallTime
        var dirty: RecordVersion

        init?(_ tree: JSONTree) {
            guard let region = tree["region"].textIfAny, let zone = tree["zone"].textIfAny,
                let env = tree["env"].textIfAny, let appid = tree["appid"].textIfAny,
                let hostname = tree["hostname"].textIfAny,
                let version = tree["version"].textIfAny, let status = tree["status"].integerIfAny,
                let registered = tree["reg_timestamp"].integerIfAny,
                let up = tree["up_timestamp"].integerIfAny,
                let renewed = tree["renew_timestamp"].integerIfAny,
                let dirty = tree["dirty_timestamp"].integerIfAny,
                let addrs = Self.addrs(tree["addrs"]),
                let metadata = Self.metadata(tree["metadata"])
            else { return nil }
            (self.region, self.zone, self.env, self.appid) = (region, zone, env, appid)
            (self.hostname, self.version, self.status) = (hostname, version, status)
            (self.registered, self.up, self.renewed) = (
                WallTime(registered), WallTime(up), WallTime(renewed)
            )
            (self.dirty, self.addrs, self.metadata) = (RecordVersion(dirty), addrs, metadata)
        }

        /// The value is null or missing in a blank instance.
        private static func addrs(_ tree: JSONTree) -> [String]? {
            if tree == .null { return [] }
            guard let items = tree.itemsIfAny else { return nil }
            let texts = items.compactMap(\.textIfAny)
            return texts.count == items.count ? texts : nil
        }

        /// The value is null or missing if the instance was registered without metadata.
        private static func metadata(_ tree: JSONTree) -> [InstanceContent.Entry]? {
            if tree == .null { return [] }
            guard let members = tree.membersIfAny else { return nil }
            let entries = members.compactMap { member in
                member.value.textIfAny.map {
                    InstanceContent.Entry(key: Array(member.name.utf8), value: Array($0.utf8))
                }
            }
            return entries.count == members.count ? entries : nil
        }
    }
}

extension PeerJSON.HeldInstance {
    /// `now`: the other node's time when it answered; nil if the instance counts as renewed just
    /// now. Returns nil if the instance is blank, or breaks the rules of this node.
    func record(at now: WallTime?, _ limits: WireLimits) -> Record? {
        guard let raw = UInt8(exactly: status), let status = InstanceStatus(rawValue: raw),
            let key, let content = content(limits)
        else { return nil }
        let state = Record.State(
            content: content, status: status, registered: registered, upSince: up)
        // A node has sent the registration with the mark, so only a later renewal is the client's.
        let isEcho = renewed == registered && content.value(for: DrainMark.key) != nil
        return Record(
            key: key, version: dirty, kind: .instance(state),
            age: isEcho ? Record.noHeartbeat : now.map(age) ?? .zero)
    }

    private var key: InstanceKey? {
        let fields = [env, appid, zone, hostname].map { Array($0.utf8) }
        guard fields.allSatisfy({ KeyField.isSound($0.span) }) else { return nil }
        return InstanceKey(
            env: fields[0], appid: fields[1], zone: fields[2], hostname: fields[3])
    }

    private func content(_ limits: WireLimits) -> InstanceContent? {
        // A bilibili node may hold all addresses in one string, joined by commas.
        var pieces: [Substring.UTF8View] = []
        for text in addrs {
            pieces += text.utf8.split(separator: UInt8(ascii: ","), maxSplits: limits.addrsMax + 1)
            if pieces.count > limits.addrsMax { return nil }
        }
        return HeldContent.make(
            region: Array(region.utf8), version: Array(version.utf8),
            addrs: pieces.map { Array($0) }, metadata: metadata, limits)
    }

    private func age(at now: WallTime) -> TimeSpan {
        let age = now - renewed
        if age == .min { return .zero }
        // Dates are in whole seconds, so a renewal may seem to be a little in the future. One that
        // is further ahead was made before the clock was set back.
        return age > -2 * TimeSpan.second ? max(.zero, age) : age
    }
}
