package import DiscoveryHTTP
package import DiscoveryWire

/// A gRPC method by which a client follows apps for as long as its stream lasts.
package struct StreamRoute {
    /// The label `route` in metrics.
    package let name: String
    package let path: String
    /// Called for each new stream, with where its client is.
    package let open: (SourceAddress.Scope) -> any StreamExchange
    /// The server sets this to `RegistryProtocol.name`.
    package var protocolName = ""

    package init(
        _ name: String, _ path: String, open: @escaping (SourceAddress.Scope) -> any StreamExchange
    ) {
        (self.name, self.path, self.open) = (name, path, open)
    }
}

/// The protocol's side of one stream. The exchange names what it follows, and the gateway gives it
/// a response for each change: authorized, encoded and cached like that of a long poll.
package protocol StreamExchange: AnyObject {
    /// A rejection ends the stream.
    func decode(_ message: Span<UInt8>) throws(Rejection) -> StreamRequest

    /// Returns whether `nextMessage` has something.
    func take(_ response: Response, for name: Subscription.Name) -> Bool

    /// Called whenever the client has room. Until then, keep only the newest response of a name.
    func nextMessage() -> GRPCMessage?

    /// The bytes of the responses that are kept.
    var unsentCount: Int { get }
}

/// What one message of a client changes.
package struct StreamRequest {
    /// Only the first message can say who the client is.
    package var token: [UInt8]?
    /// The name under which operators see the client.
    package var consumer: [UInt8] = []
    /// The client's env and zone, unless both are the node's.
    package var place: (env: [UInt8], zone: [UInt8])?
    /// A subscription replaces one of the same name.
    package var begun: [Subscription] = []
    /// Whether `Subscription.known` is one timestamp for several apps, and so not each one's own.
    package var isKnownShared = false
    package var ended: [Subscription.Name] = []
    /// How many names the exchange has worked through, begun or not.
    package var nameCount = 0
    /// Why the client has rejected a response.
    package var complaint: String?
    /// Whether `StreamExchange.nextMessage` has something.
    package var hasMessage = false

    package init() {}
}

/// One thing that a stream follows.
package struct Subscription {
    package typealias Name = [UInt8]
    /// The encoder gets an app's instances that are up. Its heads must have a `version`.
    package typealias Target = (watched: Watched, encoder: AnyEncoder)

    package let name: Name
    /// A name that makes no sense fails alone, and leaves the stream to the others.
    package let target: Result<Target, Rejection>
    /// The newest timestamp that the client has from an earlier stream; 0 if it has none.
    package let known: Int64

    package init(_ name: Name, _ target: Result<Target, Rejection>, known: Int64) {
        (self.name, self.target, self.known) = (name, target, known)
    }
}
