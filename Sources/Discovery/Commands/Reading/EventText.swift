internal import DiscoveryWire

/// An event as a node gives it, in words.
struct EventText {
    private let event: JSONTree

    init(_ event: JSONTree) { self.event = event }

    /// The event with its time and its names, for a list of many apps.
    var line: String {
        let time = LocalTime.text(Int(event["time"].integer / 1_000_000_000))
        if event["rule"].textIfAny != nil { return "\(time)  \(sentence)" }
        let app = "\(event["env"].text)/\(event["appid"].text)"
        return "\(time)  \(app)  \(event["zone"].text)  \(event["hostname"].text)  \(sentence)"
    }

    /// What has happened, without the name of the instance.
    var sentence: String {
        let (node, text, rule) = (event["node"].text, event["text"].text, event["rule"].text)
        let origin = byline + (node.isEmpty ? "" : ", at \(node)")
        let detail = text.isEmpty ? "" : ": \(text)"
        switch event["kind"].text {
        case "registered": return "registered\(origin)"
        case "moved": return "registered again with other addresses\(origin)\(detail)"
        case "changed": return "changed\(origin)\(detail)"
        case "cancelled": return "deregistered\(origin)\(detail)"
        case "evicted":
            return "evicted: no renewal for \(event["silent_milliseconds"].integer / 1000) s"
                + (node.isEmpty ? "" : "; the last one was sent to \(node)")
                + (text.isEmpty ? "" : "; \(text)")
        case "drained": return "drained\(origin)\(detail)"
        case "undrained": return "put back into traffic\(origin)"
        case "drain_ended": return "back in traffic, because the drain expired"
        case "refused": return "refused a registration\(origin)\(detail)"
        case "critical":
            return "out of traffic\(detail)" + (node.isEmpty ? "" : ", seen by \(node)")
        case "recovered": return "no longer critical, because its client renewed or registered"
        case "warning": return "warning\(detail), seen by \(node)"
        case "passing": return "its checks pass" + (node.isEmpty ? "" : ", seen by \(node)")
        case "rule_set": return "\(rule) set\(origin)\(detail)"
        case "rule_cleared": return "\(rule) cleared\(origin)\(detail)"
        case "rule_expired": return "\(rule) expired"
        case "exempted":
            return
                "\(rule) suspended: \(event["appid"].text) has no other instance that takes traffic"
        case "exemption_ended": return "\(rule) holds again for \(event["appid"].text)"
        case let kind: return kind
        }
    }

    /// The address of whoever caused the event, behind the principal if there is one.
    var author: String? {
        let (address, principal) = (event["author"].text, event["principal"].text)
        return address.isEmpty ? nil : principal.isEmpty ? address : "\(principal) (\(address))"
    }

    /// The native protocol goes without saying.
    private var byline: String {
        guard let author else { return "" }
        let way =
            ["", "bilibili"].contains(event["protocol"].text)
            ? "" : " via \(event["protocol"].text)"
        return " by \(author)\(way)"
    }
}
