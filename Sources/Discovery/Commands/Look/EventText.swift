internal import DiscoveryCore
internal import DiscoveryWire

/// An event in words.
extension API.Event {
    /// The event with its time and its names, for a list of many apps.
    var line: String {
        let names = rule.isEmpty ? ["\(env ?? "")/\(appid)", zone, hostname] : []
        return ([LocalTime.text(time)] + names + [sentence]).joined(separator: "  ")
    }

    /// What has happened, without the name of the instance.
    var sentence: String {
        let origin = byline + (node.isEmpty ? "" : ", at \(node)")
        let detail = text.isEmpty ? "" : ": \(text)"
        switch kind {
        case .registered: return "registered\(origin)"
        case .moved: return "registered again with other addresses\(origin)\(detail)"
        case .changed: return "changed\(origin)\(detail)"
        case .cancelled: return "deregistered\(origin)\(detail)"
        case .evicted:
            // Heartbeats are not stored, so after a start the age is only an upper bound.
            return "evicted: no known renewal for \(ageMilliseconds / 1000) s"
                + (node.isEmpty ? "" : "; the last one was sent to \(node)")
                + (text.isEmpty ? "" : "; \(text)")
        case .drained: return "drained\(origin)\(detail)"
        case .undrained: return "put back into traffic\(origin)"
        case .drainEnded: return "back in traffic, because the drain expired"
        case .refused: return "refused a registration\(origin)\(detail)"
        case .critical:
            return "out of traffic\(detail)" + (node.isEmpty ? "" : ", seen by \(node)")
        case .recovered: return "no longer critical, because its client renewed or registered"
        case .warning: return "warning\(detail), seen by \(node)"
        case .passing: return "its checks pass" + (node.isEmpty ? "" : ", seen by \(node)")
        case .ruleSet: return "\(rule) set\(origin)\(detail)"
        case .ruleCleared: return "\(rule) cleared\(origin)\(detail)"
        case .ruleExpired: return "\(rule) expired"
        case .exempted:
            return "\(rule) suspended: \(appid) has no other instance that takes traffic"
        case .exemptionEnded: return "\(rule) holds again for \(appid)"
        case nil: return kindName
        }
    }

    /// The address of whoever caused the event, behind the principal if there is one.
    var actor: String? {
        author.isEmpty ? nil : principal.isEmpty ? author : "\(principal) (\(author))"
    }

    /// The native protocol goes without saying.
    private var byline: String {
        let way = ["", "bilibili"].contains(protocolName) ? "" : " via \(protocolName)"
        return actor.map { " by \($0)\(way)" } ?? ""
    }
}
