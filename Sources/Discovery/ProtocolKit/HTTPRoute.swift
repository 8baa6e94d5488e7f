package import DiscoveryCore
package import DiscoveryHTTP
internal import DiscoveryPlatform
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
    /// Whether a token that is nobody's is refused. Otherwise the caller counts as one without, and
    /// a client that reads whole lists would take the denied apps for gone.
    package var refusesUnknownToken = false
    /// Whether a request that is refused as invalid is logged, because clients keep quiet about it.
    package var logsRefusals = false
    /// Whether a token that comes as a password is logged as a risk, which it is with the Go SDK.
    package var warnsOfPassword = false
    /// Whether the route takes what others leave. A path that would end here is first tried again
    /// without repeated slashes and a last one.
    package var isFallback = false
    /// Whether the admin port serves the route without a login.
    package var isPublic = false
    /// Whether a list shows the caller's own machine; see `NodeStatement.dependsOnCaller`.
    package var showsCaller = false
    /// Set for a route of the native API, whose responses follow `NativeConventions`.
    package var native: Route?
    /// The server sets this to `RegistryProtocol.name`.
    package var protocolName = ""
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
    /// The gateway looks the name up among the apps that the caller may mean, and decoding goes on
    /// with the result. What is found reaches the caller only through an operation.
    case lookup(Lookup, then: (LookupResult, inout Batch) throws(Rejection) -> Decoded)
    /// The same as the other, after these heartbeats, which need no right and get no response.
    indirect case renewing([Renewal], Decoded)
    /// Carried out in order, until one is refused. None is unless the caller may ask for all.
    /// `ending`: the outcome in place of a success, if they may not have been all that is needed.
    indirect case writes(Write, then: [Write], ending: Rejection? = nil)
    indirect case blocking(Watched, any BlockingQuery, AnyEncoder)
    /// The same as the other, with a warning in the log.
    indirect case logging(String, Decoded)
    /// The same as the other, from a client that says why it has rejected its last response.
    indirect case complaining(String, Decoded)
    /// A response that shows nothing of the registry, such as a file.
    case response(Response)
    /// The protocol's refusal of what this registry does not do. Clients may swallow it, so the
    /// message is logged. It holds nothing that a client has chosen.
    case unsupported(String, Response)
}

/// One of several writes of a request.
package enum Write {
    case register(Registration)
    /// As in `Cancellation`.
    case cancel(InstanceKey?, tombstones: [InstanceKey] = [])
    case set(SetRequest)

    /// Takes an operator action, or ends it if `value` is nil.
    package static func operatorAction(
        _ kind: OperatorActions.Kind, _ value: String?, for instance: Instance
    ) -> Write {
        let entry = kind.entry(value.map { Array($0.utf8) })
        return .set(SetRequest(changes: [.init(key: instance.key, metadata: .merged([entry]))]))
    }

    package func operation(in batch: inout Batch) -> Operation {
        switch self {
        case .register(let registration): return .register(registration)
        case .set(let request): return .set(request)
        case .cancel(let key, let tombstones):
            var cancellation = Cancellation(key: batch.store(key?.packed ?? []))
            cancellation.tombstones = tombstones
            return .cancel(cancellation)
        }
    }
}

extension Decoded {
    package static func text(_ status: Int, _ text: String) -> Decoded {
        .response(Response(status: status, text: text))
    }

    /// Renews the instance.
    package static func renew(_ instance: Instance, in batch: inout Batch) -> Decoded {
        .operation(.renew(Renewal(key: batch.store(instance.key.packed))))
    }
}

extension LookupResult {
    /// Throws if nothing was found although it may exist.
    package func checkComplete() throws(Rejection) {
        guard !isComplete, app == nil else { return }
        throw Rejection(
            "this node started a moment ago and does not know all instances yet", refusal: .notReady
        )
    }

    /// Throws if nothing was found although a missed peer may have it. The client is to try again.
    package func checkNotElsewhere() throws(Rejection) {
        guard hasUnreachablePeer, app == nil,
            case .refused(let refusal, let message) = .mayBeElsewhere as Outcome
        else { return }
        throw Rejection(message, refusal: refusal)
    }
}

extension Request {
    /// See `NodeStatement.zoneHeader`. Nil without a valid name.
    package var clientZone: [UInt8]? {
        guard let text = WebPages.text(of: NodeStatement.zoneHeader, in: self) else { return nil }
        let zone = Percent.decoded(text.utf8.span)
        return (1...KeyField.bytesMax).contains(zone.count) && KeyField.isSound(zone.span)
            ? zone : nil
    }

    /// The client's IP address as others know it, also where IPv4 arrives on an IPv6 socket.
    package var clientAddress: String {
        let address = remoteAddress
        return address.hasPrefix("::ffff:") && address.contains(".")
            ? String(address.dropFirst(7)) : address
    }
}
