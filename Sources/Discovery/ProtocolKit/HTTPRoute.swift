package import DiscoveryCore
package import DiscoveryHTTP
package import DiscoveryWire

/// One kind of request of a protocol.
package struct HTTPRoute {
    /// The label `route` in metrics.
    package let name: String
    package let methods: [Method]
    /// A segment such as `{app}` stands for any one segment, and is a parameter of that name. At
    /// the end, `{key...}` stands for the rest of the path, which may be empty.
    package let path: String
    /// What the route decodes to, so that the gateway can limit a request before it is decoded. For
    /// a fixed response: `.query`.
    package let kind: Operation.Kind
    /// For refusals, and for outcomes unless the decoder chooses another one.
    package let encoder: AnyEncoder
    /// Finds a token where the protocol has it. Without one, the usual headers count.
    package var token: ((borrowing Request) -> [UInt8]?)?
    private let decoder: (borrowing Request, Parameters, inout Batch) throws(Rejection) -> Decoded

    package init(
        _ name: String, _ methods: [Method], _ path: String, _ kind: Operation.Kind,
        encoder: AnyEncoder,
        decode: @escaping (borrowing Request, Parameters, inout Batch) throws(Rejection) -> Decoded
    ) {
        self.name = name
        self.methods = methods
        self.path = path
        self.kind = kind
        self.encoder = encoder
        decoder = decode
    }

    /// `path`: the parameters in the path. The decoder stores the names that the operation refers
    /// to in the batch, and leaves the batch's inputs to the gateway.
    package func decode(_ request: borrowing Request, _ path: Parameters, _ batch: inout Batch)
        throws(Rejection) -> Decoded
    {
        try decoder(request, path, &batch)
    }
}

package enum Decoded {
    /// With the encoder for its outcome; nil: that of the route.
    case operation(Operation, AnyEncoder? = nil)
    /// A response that is the same for all callers and needs no registry, such as a file.
    case response(Response)
    /// The protocol's refusal of what this registry does not do. Clients may swallow it, so the
    /// message is logged. It holds nothing that a client has chosen.
    case unsupported(String, Response)
}
