/// How an `Exchange` is encoded, in ascending order. A node asks in the highest version that both
/// nodes speak, and responds in the version of the request.
package enum ExchangeVersion: UInt8, CaseIterable, Sendable {
    /// Fixed fields. The only version of release 1.0.
    case v1 = 1
    /// Numbered fields, of which a reader skips those that it does not know.
    case v2 = 2
}
