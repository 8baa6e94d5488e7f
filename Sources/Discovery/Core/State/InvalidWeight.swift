extension InstanceContent {
    /// The text of a weight that clients will replace by `Balancing.weightUsual`; nil if the weight
    /// is valid, empty or missing. Allocates nothing then, because every registration comes here.
    package var invalidWeight: [UInt8]? {
        guard let text = value(for: "weight") else { return nil }
        return Balancing.validWeight(text.span) == nil ? Array(text) : nil
    }
}
