/// Bounds the rate of the requests that redirects ask for. Core bounds only the first of each run,
/// and many services could send all the others to one victim.
///
/// Sources share each limit by a dynamic threshold: one stops when it has used twice what is left.
/// So a source alone gets two thirds, busy ones get equal parts, and a modest one finds room.
struct RedirectBudget {
    private struct Use {
        var total = 0
        var bySource: [[UInt8]: Int] = [:]

        func hasRoom(for cost: Int, from source: [UInt8], below limit: Int) -> Bool {
            total + cost <= limit && bySource[source, default: 0] < 2 * (limit - total)
        }

        mutating func add(_ cost: Int, from source: [UInt8]) {
            total += cost
            bySource[source, default: 0] += cost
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

    /// `source`: the address that the check was registered from.
    mutating func admits(_ target: String, from source: [UInt8], overTLS: Bool, at now: UInt64)
        -> Bool
    {
        if now >= end { (all, targets, end) = (Use(), [:], now + 1_000_000_000) }
        let cost = overTLS ? Self.tlsCost : 1
        guard all.hasRoom(for: cost, from: source, below: Self.totalMax),
            targets[target, default: Use()].hasRoom(for: 1, from: source, below: Self.perTargetMax)
        else { return false }
        all.add(cost, from: source)
        targets[target, default: Use()].add(1, from: source)
        return true
    }
}
