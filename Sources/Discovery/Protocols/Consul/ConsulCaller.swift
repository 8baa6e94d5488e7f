internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The machine that a request comes from, and the parameters that many routes take.
struct ConsulCaller {
    let context: ProtocolContext
    let query: Parameters
    let address: String
    /// Whether a proxy has passed the request on that is not in `httpServer.trusted_proxies`.
    private(set) var isProxy = false
    /// For how long `discovery forward` has kept the request.
    private(set) var age = TimeSpan.zero
    private var statedZone: [UInt8]?
    private var userAgent: UInt64 = 0

    /// Tells the programs of a machine apart, as far as their libraries differ.
    var program: UInt64 { ByteHash.join(ByteHash.common.wide(address.utf8.span), userAgent) }

    init(_ request: borrowing Request, _ context: ProtocolContext) {
        let address = request.clientAddress
        self.init(address: address, query: Parameters(queryOf: request), context)
        let header = request.withHeader("X-Forwarded-For") { value -> [UInt8] in
            if let value { value.copied } else { [] }
        }
        userAgent = request.withHeader("User-Agent") { value in
            if let value { ByteHash.common.wide(value) } else { 0 }
        }
        statedZone = request.clientZone
        age = request.keptFor
        // A proxy on the client's own machine names loopback, or that machine.
        let last = String(decoding: header, as: UTF8.self).split { $0 == "," || $0 == " " }.last
        isProxy = !request.isForwarded && last.map { !Self.isLoopback($0) && $0 != address } == true
    }

    private static func isLoopback(_ address: some StringProtocol) -> Bool {
        address.hasPrefix("127.") || address == "::1"
    }

    init(address: String, query: Parameters, _ context: ProtocolContext) {
        // With a node on each host, every client calls from loopback.
        let isLocal = Self.isLoopback(address)
        (self.address, self.query) = (isLocal ? context.host ?? address : address, query)
        self.context = context
    }

    var zone: [UInt8] { statedZone ?? Array(context.node.zone.utf8) }

    /// A machine is named by its address, and that of a node by the node.
    var node: ConsulNode {
        let isOwn = address == context.host ?? "127.0.0.1"
        var node = ConsulNode(name: isOwn ? context.node.hostname : address, address: address)
        // A service stores this metadata, so it shows a changed `consul.node_meta` only after its
        // next registration.
        if isOwn, !context.node.metadata.isEmpty { node.meta = context.node.metadata }
        return node
    }

    /// `namespace`: that of a body, which outweighs `ns`.
    func env(_ namespace: String? = nil) throws(Rejection) -> [UInt8] {
        // Each would narrow a list. Ignored, it would send callers to the wrong instances.
        guard query.text("partition") ?? "default" == "default", query.text("sameness-group") == nil
        else { throw .unsupported("partitions and sameness groups are not supported") }
        let asked = try query.name("ns")
        let name = namespace.map { Array($0.utf8) } ?? asked
        if name.elementsEqual("*".utf8) { throw .unsupported("ns=* is not supported") }
        return name.isEmpty || name.elementsEqual("default".utf8)
            ? Array(context.node.env.utf8) : name
    }

    /// The node's `polls.hold_seconds` is the limit.
    var hold: TimeSpan {
        get throws(Rejection) {
            guard let text = query.text("wait") else { return context.wire.pollHold }
            guard let wait = GoDuration.nanoseconds(text) else {
                throw Rejection(
                    "Invalid wait time: it must be like 30s, got \(Message.quote(text))")
            }
            return wait > 0
                ? min(TimeSpan(nanoseconds: wait), context.wire.pollHold) : context.wire.pollHold
        }
    }
}

extension Parameters {
    /// As Go reads a boolean. A parameter without a value is true.
    func flag(_ key: String) throws(Rejection) -> Bool {
        switch text(key)?.lowercased() {
        case nil: contains(key)
        case "1", "t", "true": true
        case "0", "f", "false": false
        default: throw Rejection("Invalid value for ?\(key): it must be true or false")
        }
    }
}
