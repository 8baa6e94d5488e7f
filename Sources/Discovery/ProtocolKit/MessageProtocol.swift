package import DiscoveryCore

/// A protocol that reads the registry without HTTP: one message in, one out, in a UDP datagram or
/// over TCP behind two bytes of length. It is served on `listen`.
package protocol MessageProtocol: RegistryProtocol {
    /// The label `route` in metrics.
    static var name: String { get }

    /// Called at the start and after each reload. Only one loop uses the codec.
    func codec(in context: ProtocolContext) -> any MessageCodec
}

extension MessageProtocol {
    package func routes(in context: ProtocolContext) -> [HTTPRoute] { [] }
}

package protocol MessageCodec: AnyObject {
    /// Nil: the message gets no response. `isStream`: it came over TCP.
    func decode(_ message: Span<UInt8>, isStream: Bool) -> (any MessageExchange)?

    /// Called after the last response of a turn.
    func turnEnded()
}

/// One decoded message.
package protocol MessageExchange {
    /// The apps that it may mean, the most likely first. Empty if it needs no registry.
    var apps: [AppKey] { get }

    /// Appends the response. The outcome has the view of the first app that exists and is readable,
    /// with the instances that are up; or no view; or it is a refusal.
    func encode(_ outcome: Outcome, into bytes: inout [UInt8]) -> ResponseCode
}
