package import DiscoveryCore

extension Event.Kind {
    package var name: String {
        switch self {
        case .registered: "registered"
        case .moved: "moved"
        case .changed: "changed"
        case .cancelled: "cancelled"
        case .evicted: "evicted"
        case .drained: "drained"
        case .undrained: "undrained"
        case .drainEnded: "drain_ended"
        case .refused: "refused"
        case .critical: "critical"
        case .recovered: "recovered"
        case .warning: "warning"
        case .passing: "passing"
        case .ruleSet: "rule_set"
        case .ruleCleared: "rule_cleared"
        case .ruleExpired: "rule_expired"
        case .exempted: "exempted"
        case .exemptionEnded: "exemption_ended"
        }
    }

    /// The name for this kind and its like.
    package var group: String {
        switch self {
        case .registered, .refused: "registration"
        case .moved, .changed: "update"
        case .cancelled, .evicted: "removal"
        case .critical, .recovered, .warning, .passing: "health"
        case .drained, .undrained, .drainEnded: "drain"
        case .ruleSet, .ruleCleared, .ruleExpired, .exempted, .exemptionEnded: "rule"
        }
    }

    /// The kinds that a person means by the name of one, or of a group.
    package static func named(_ text: String) throws(Rejection) -> [Event.Kind] {
        let name = text.lowercased().filter { !$0.isWhitespace }
        if ["deregistered", "deregistration"].contains(name) { return [.cancelled] }
        let kinds = allCases.filter { [$0.name, $0.group, $0.group + "s"].contains(name) }
        guard kinds.isEmpty else { return kinds }
        let groups = Set(allCases.map(\.group)).sorted().joined(separator: ", ")
        throw Rejection(
            Message.wrong(
                "kind", Message.quote(text),
                mustBe: "one of \(groups), or the kind of an event, like evicted"))
    }
}

/// To clients a cursor is opaque text.
extension FeedCursor {
    var text: String {
        let times = [since, time].map { UInt64(bitPattern: $0.nanoseconds) }
        return ([position.run, UInt64(position.number), UInt64(losses)] + times)
            .map { String($0, radix: 36) }.joined(separator: ".")
    }

    init(text: String) throws(Rejection) {
        let parts = text.split(separator: ".", maxSplits: 4).compactMap { UInt64($0, radix: 36) }
        guard parts.count == 5, let number = Int(exactly: parts[1]),
            let losses = Int(exactly: parts[2])
        else {
            throw Rejection(
                Message.wrong("cursor", Message.quote(text), mustBe: "that of an earlier response"))
        }
        self.init(
            position: EventPosition(run: parts[0], number: number), losses: losses,
            since: WallTime(Int64(bitPattern: parts[3])),
            time: WallTime(Int64(bitPattern: parts[4])))
    }
}
