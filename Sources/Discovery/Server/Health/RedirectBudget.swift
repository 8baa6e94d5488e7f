/// Bounds the rate of the requests that redirects ask for. Core bounds only the first of each run,
/// and many services could send all the others to one victim.
///
/// Sources share each limit by a dynamic threshold: one stops when it has used twice what is left.
/// So busy ones get equal parts, and a modest one finds room. Apps share what is left to their
/// source in the same way.
struct RedirectBudget {
    private struct Use {
        var total = 0
        var bySource: [[UInt8]: Int] = [:]
        var byRegistrant: [Registrant: Int] = [:]

        func hasRoom(for cost: Int, of registrant: Registrant, below limit: Int) -> Bool {
            let leftToSource = 2 * (limit - total) - bySource[registrant.source, default: 0]
            return total + cost <= limit && byRegistrant[registrant, default: 0] < 2 * leftToSource
        }

        mutating func add(_ cost: Int, of registrant: Registrant) {
            total += cost
            bySource[registrant.source, default: 0] += cost
            byRegistrant[registrant, default: 0] += cost
        }
    }

    /// In one second. One over TLS counts as `tlsCost` in the total.
    static let totalMax = 5_000
    static let perTargetMax = 200
    static let tlsCost = 25

    private var all = Use()
    /// By host and port.
    private var targets: [String: Use] = [:]
    /// When all is forgotten, monotonic.
    private var end: UInt64 = 0

    mutating func admits(
        _ target: String, for registrant: Registrant, overTLS: Bool, at now: UInt64
    ) -> Bool {
        if now >= end { (all, targets, end) = (Use(), [:], now + 1_000_000_000) }
        let cost = overTLS ? Self.tlsCost : 1
        guard all.hasRoom(for: cost, of: registrant, below: Self.totalMax),
            targets[target, default: Use()]
                .hasRoom(for: 1, of: registrant, below: Self.perTargetMax)
        else { return false }
        all.add(cost, of: registrant)
        targets[target, default: Use()].add(1, of: registrant)
        return true
    }
}
