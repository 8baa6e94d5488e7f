/// Which old check each new one continues, when the checks of an instance change.
struct CheckRenumbering {
    /// For each new check, the position of the old one; nil for a check that is new.
    private(set) var sources: [Int?]

    /// A check continues an equal one, or else one with its target, or else that in its position.
    init(from old: [Check], to new: [Check]) {
        sources = new.map { _ in nil }
        let rules: [(Int, Int) -> Bool] = [
            { $0 == $1 && old[$0] == new[$1] }, { old[$0] == new[$1] },
            { old[$0].hasSameTarget(as: new[$1]) },
            { $0 == $1 && (old[$0].kind == .ttl) == (new[$1].kind == .ttl) },
        ]
        for rule in rules {
            for target in new.indices where sources[target] == nil && !new[target].isImplicit {
                sources[target] = old.indices.first {
                    !old[$0].isImplicit && !sources.contains($0) && rule($0, target)
                }
            }
        }
    }

    func target(of source: Int) -> Int? { sources.firstIndex(of: source) }

    /// The results of the checks that go on. Nil if none of them has anything against it.
    func carry(_ health: Health) -> Health? {
        let results = sources.map { $0.map(health.result) ?? .passing }
        guard let worst = results.worst, worst.state != .passing else { return nil }
        var carried = Health(
            worst.state, reason: worst.reason, observer: health.observer, since: health.since)
        carried.setResults(results)
        return carried
    }
}

extension Check {
    func hasSameTarget(as other: Check) -> Bool {
        (kind, host, port, path) == (other.kind, other.host, other.port, other.path)
    }
}
