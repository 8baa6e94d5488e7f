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
        var instance: API.Instance?

        init?(_ tree: JSONTree) {
            let message = tree["message"]
            guard let code = tree["code"].integerIfAny,
                message == .null || message.textIfAny != nil
            else { return nil }
            self.code = Int(code)
            self.message = message.text
            instance = API.Instance(tree["data"])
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
}

extension API.Instance {
    /// `now`: the other node's time when it answered; nil if the instance counts as renewed just
    /// now. Returns nil if the instance is blank, or breaks the rules of this node.
    func record(at now: WallTime?, _ limits: WireLimits) -> Record? {
        guard let raw = UInt8(exactly: status), let status = InstanceStatus(rawValue: raw),
            let key = soundKey, let content = content(within: limits), let registered, let upSince,
            let renewed, let dirty
        else { return nil }
        let state = Record.State(
            content: content, status: status, registered: WallTime(registered),
            upSince: WallTime(upSince))
        // A node has sent the registration with the mark, so only a later renewal is the client's.
        let isEcho = renewed == registered && content.value(for: DrainMark.key) != nil
        return Record(
            key: key, version: RecordVersion(dirty), kind: .instance(state),
            age: isEcho ? Record.noHeartbeat : now.map { Self.age(of: renewed, at: $0) } ?? .zero)
    }

    private var soundKey: InstanceKey? {
        let fields = key.names.map { Array($0.utf8) }
        guard fields.allSatisfy({ KeyField.isSound($0.span) }) else { return nil }
        return InstanceKey(
            env: fields[0], appid: fields[1], zone: fields[2], hostname: fields[3])
    }

    private func content(within limits: WireLimits) -> InstanceContent? {
        // A bilibili node may hold all addresses in one string, joined by commas.
        var pieces: [Substring.UTF8View] = []
        for text in addrs {
            pieces += text.utf8.split(separator: UInt8(ascii: ","), maxSplits: limits.addrsMax + 1)
            if pieces.count > limits.addrsMax { return nil }
        }
        let metadata = metadata.entries.map {
            InstanceContent.Entry(key: Array($0.name.utf8), value: Array($0.value.utf8))
        }
        return HeldContent.make(
            region: Array(region.utf8), version: Array(version.utf8),
            addrs: pieces.map { Array($0) }, metadata: metadata, limits)
    }

    private static func age(of renewed: Int64, at now: WallTime) -> TimeSpan {
        let age = now - WallTime(renewed)
        if age == .min { return .zero }
        // Dates are in whole seconds, so a renewal may seem to be a little in the future. One that
        // is further ahead was made before the clock was set back.
        return age > -2 * TimeSpan.second ? max(.zero, age) : age
    }
}
