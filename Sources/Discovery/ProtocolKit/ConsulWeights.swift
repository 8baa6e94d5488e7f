internal import DiscoveryCore

/// Consul's default weight is 1 and the registry's is 10. So that instances without a weight get
/// equal shares through whichever protocol they register, a weight of Consul's counts tenfold.
package enum ConsulWeights {
    package static let factor = Balancing.weightUsual

    /// What the weights of one list are divided by for Consul's clients. They see the weights that
    /// they have sent, unless that would change the shares.
    package static func divisor(of weights: [Int64]) -> Int64 {
        weights.allSatisfy { $0.isMultiple(of: factor) } ? factor : 1
    }
}
