/// Turns weights into the smallest whole numbers that keep each within 0.5 % of its proportion.
///
/// Some balancers need small weights: nginx's `ip_hash` reaches only the first 6,271 of their sum,
/// and Spring sends a run of requests for each instance's whole weight.
package struct WeightScale: Equatable, Sendable {
    /// The smallest weight becomes `times`.
    private let smallest: Int32
    private let times: Int32

    /// `weights`: each from 1 to `Balancing.weightMax`.
    package init(reducing weights: [Int64]) {
        let least = weights.min() ?? 1
        // With 100, rounding is within the tolerance whatever the weights.
        let limit = min(least, 100)
        let fitting = (1..<limit).first { times in
            weights.allSatisfy { weight in
                let rest = weight * times % least
                return 200 * min(rest, least - rest) <= weight * times
            }
        }
        (smallest, times) = (Int32(least), Int32(fitting ?? limit))
    }

    package func scaled(_ weight: Int64) -> Int64 {
        max(1, (weight * Int64(times) + Int64(smallest) / 2) / Int64(smallest))
    }
}
