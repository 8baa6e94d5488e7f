/// The weight that a split or a warm-up gives an instance, in place of its own. Only consumers get
/// it: it is in no record.
package struct ShapedWeight: Equatable, Sendable {
    /// The metadata key for `OWN SHAPED`, which polls show beside the shaped weight. `OWN` is 0 for
    /// an instance without a valid weight.
    package static let markKey = "discovery.weight"

    /// At least 1, because most clients read 0 as their default weight.
    package let value: Int64
    /// Whether the instance is in the last subset, and began to serve before the warm-up was set.
    /// In one zone, all such instances with equal own weights have equal shaped weights. It is in
    /// no hash, because it matters only when a weight differs.
    package let isOfBase: Bool
    /// `value` by the app's `WeightScale`. Nil if the own weights give the same shares, or if the
    /// instance is not listed.
    package var reduced: Int64?
}

extension InstanceContent {
    /// Undoes a shaped weight in content that a client has copied from a poll.
    var withOwnWeight: InstanceContent {
        guard hasReservedKey, let mark = value(for: ShapedWeight.markKey) else { return self }
        let (numbers, rest) = (mark.split(separator: 0x20), removing(ShapedWeight.markKey))
        guard numbers.count == 2, numbers[1] == value(for: "weight") else { return rest }
        if numbers[0].elementsEqual("0".utf8) { return rest.removing("weight") }
        let own = Entry(key: Array("weight".utf8), value: Array(numbers[0]))
        return rest.merging([own], keepsOld: true) ?? rest
    }
}
