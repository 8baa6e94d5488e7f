internal import DiscoveryCore
internal import DiscoveryWire

/// A traffic rule in words.
extension API.Rule {
    /// What the rule says, or for an evacuation what it does.
    var content: String {
        if let spillOver { return spillOver == 0 ? "off" : "below \(spillOver) %" }
        if let seconds = warmUpSeconds {
            let milliseconds = Int(min(max(0, seconds), 86_400)) * 1_000
            return seconds == 0 ? "off" : "over \(DurationText.text(milliseconds: milliseconds))"
        }
        if let by, let percents {
            let excluded = excluded ?? 0
            return percents.entries.map { "\($0.value) % to \(by) \($0.name)" }.joined(
                separator: ", ")
                + (excluded > 0 ? ", \(many(excluded, "instance")) out" : "")
                + (isExempt == true ? ", but the app has no other instance" : "")
        }
        guard let evacuated else { return shares?.text ?? "" }
        let exempt = exemptApps ?? 0
        return "\(many(evacuated, "instance")) out"
            + (exempt > 0 ? ", \(many(exempt, "app")) exempt" : "")
    }

    /// Whether this is a split that needs no weights, or the end of a split.
    var onlyExcludes: Bool {
        kind == OperatorRule.Subject.Kind.split.rawValue
            && (percents?.values ?? []).allSatisfy { $0 == 0 || $0 == 100 }
    }

    var duration: String { end.map { "until \(LocalTime.text($0))" } ?? "with no end" }
    var row: [String] { [name, content, end.map(LocalTime.text) ?? "no end", author, reason] }

    /// For the reader of one app.
    var sentence: String {
        let effect = exemptApps ?? 0 > 0 ? "exempts this app, which has no other instance" : content
        return "\(name): \(effect); by \(author), \(duration)"
            + (reason.isEmpty ? "" : ": \(reason)")
    }
}

extension JSONMap<Int64> {
    /// As `--to` takes shares.
    var text: String { entries.map { "\($0.name)=\($0.value)" }.joined(separator: ",") }
}
