/// What a consumer does with the weights of instances, as far as its kind of read shows. Of several
/// reads by one consumer, the greatest value counts. The raw values are on the wire.
package enum WeightUse: UInt8, Comparable, Sendable {
    /// The response has no weight that a traffic rule could change.
    case ignored
    /// The response has such weights, and the client's balancer may or may not use them.
    case unknown
    case followed

    package static func < (one: Self, other: Self) -> Bool { one.rawValue < other.rawValue }

    package var name: String {
        switch self {
        case .ignored: "ignored"
        case .unknown: "unknown"
        case .followed: "followed"
        }
    }
}
