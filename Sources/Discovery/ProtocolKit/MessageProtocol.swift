package import DiscoveryCore
package import DiscoveryHTTP
package import DiscoveryPlatform

/// A protocol that reads the registry without HTTP: one message in, one out, in a UDP datagram or
/// over TCP behind two bytes of length. It is served on `listen`.
package protocol MessageProtocol: RegistryProtocol {
    /// Called at the start and after each reload. Only one loop uses the codec.
    func codec(in context: ProtocolContext) -> any MessageCodec
}

extension MessageProtocol {
    package func routes(in context: ProtocolContext) -> [HTTPRoute] { [] }
}

package protocol MessageCodec: AnyObject {
    /// Nil: the message gets no response. `isStream`: it came over TCP.
    func decode(_ message: Span<UInt8>, isStream: Bool, from scope: SourceAddress.Scope)
        -> (any MessageExchange)?

    /// Called at the end of each turn, and so at least once a second. `now` is monotonic. What the
    /// codec keeps between messages is charged to `memory`.
    func turnEnded(at now: UInt64, memory: MemoryBudget)
}

/// What an exchange has to know before it can respond.
package enum MessageNeed {
    /// The first of these apps that exists and is readable.
    case app([AppKey])
    /// The addresses of these host names of instances.
    case hosts([String])
}

package enum MessageFinding {
    /// With the instances that are up.
    case app(AppView)
    /// `isSuffix`: as in `LookupResult`.
    case noApp(isSuffix: Bool)
    /// The node is not ready, or over a limit.
    case refused
    /// Without the names for which the node has no address in time.
    case hosts([String: [IPAddress]])
}

/// One decoded message. The gateway meets its needs one by one, and an exchange must have few.
package protocol MessageExchange: AnyObject {
    /// Nil once the response can be encoded.
    var need: MessageNeed? { get }

    /// What the client does with the weights of the app that it asks for.
    var weightUse: WeightUse { get }

    func take(_ finding: MessageFinding)

    /// Appends the response.
    func encode(into bytes: inout [UInt8]) -> ResponseCode
}

extension MessageExchange {
    package var weightUse: WeightUse { .unknown }
}
