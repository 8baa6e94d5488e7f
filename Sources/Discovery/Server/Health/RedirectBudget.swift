/// Bounds the rate of the requests that redirects ask for. Core bounds only the first of each run,
/// and many services could send all the others to one victim.
struct RedirectBudget {
    /// In one second. One over TLS counts as `tlsCost` in the total.
    static let totalMax = 5_000
    static let perTargetMax = 200
    static let tlsCost = 25

    private var total = 0
    /// By host and port.
    private var counts: [String: Int] = [:]
    /// When all is forgotten, monotonic.
    private var end: UInt64 = 0

    mutating func admits(_ target: String, overTLS: Bool, at now: UInt64) -> Bool {
        if now >= end { (total, counts, end) = (0, [:], now + 1_000_000_000) }
        let cost = overTLS ? Self.tlsCost : 1
        guard total + cost <= Self.totalMax, counts[target, default: 0] < Self.perTargetMax else {
            return false
        }
        total += cost
        counts[target, default: 0] += 1
        return true
    }
}
