internal import DiscoveryCore
internal import DiscoveryWire

/// A message of an xDS client. Names and node stay in its bytes until they are needed: nearly every
/// message only acknowledges a response, and repeats both.
struct DiscoveryRequest {
    /// Nil for a type that a node does not serve.
    private(set) var kind: XDS.Kind?
    /// 0 unless it is a timestamp.
    private(set) var version: Int64 = 0
    /// Set if the client rejects a response.
    private(set) var errorMessage: String?
    private(set) var names: [Range<Int>] = []
    /// Equal for the same names in any order.
    private(set) var namesDigest: UInt64 = 0
    private(set) var node = 0..<0

    /// All clusters of a `ClusterQuota`, and a thousand from the client's file.
    static let namesMax = 11_000
    private static let kinds = XDS.Kind.allCases.map { (url: Array($0.typeURL.utf8), kind: $0) }

    init(_ bytes: Span<UInt8>) throws(Rejection) {
        var reader = ProtobufReader(0..<bytes.count)
        while let (field, value) = try reader.next(XDS.Request.self, bytes) {
            let range = try value.range()
            let content = bytes.extracting(range)
            switch field {
            case .version:
                version = max(0, Int64(String(decoding: content.copied, as: UTF8.self)) ?? 0)
            case .node: node = range
            case .names:
                guard names.count < Self.namesMax else {
                    throw Rejection("a request may name at most \(Self.namesMax) resources")
                }
                names.append(range)
                namesDigest &+= ByteHash.common.wide(content)
            case .typeURL:
                for known in Self.kinds where known.url.holdsSame(as: content) { kind = known.kind }
            case .nonce: break
            case .errorDetail:
                let text = try bytes.field(XDS.Status.message, in: range)
                errorMessage = String(decoding: text, as: UTF8.self)
            }
        }
    }
}

/// What a client says of itself in its first request.
struct XDSNode {
    var id: [UInt8] = []
    var zone: [UInt8] = []
    var env: [UInt8] = []
    var token: [UInt8]?
    var isGRPC = false

    /// Keys of `node.metadata`. gRPC sends no header of ours without TLS and a JWT.
    static let (envKey, tokenKey) = ("discovery.env", "discovery.token")

    init(_ range: Range<Int>, of bytes: Span<UInt8>) throws(Rejection) {
        var reader = ProtobufReader(range)
        while let (field, value) = try reader.next(XDS.Node.self, bytes) {
            let range = try value.range()
            switch field {
            case .id: id = bytes.extracting(range).copied
            case .locality: zone = try bytes.field(XDS.Locality.zone, in: range)
            case .userAgent: isGRPC = bytes.extracting(range).copied.starts(with: "gRPC".utf8)
            case .metadata: try readMetadata(range, of: bytes)
            }
        }
    }

    private mutating func readMetadata(_ range: Range<Int>, of bytes: Span<UInt8>) throws(Rejection)
    {
        var reader = ProtobufReader(range)
        while let (_, entry) = try reader.next(XDS.Map.self, bytes) {
            let key = try bytes.field(XDS.MapEntry.key, in: entry.range())
            let isEnv = key.elementsEqual(Self.envKey.utf8)
            guard isEnv || key.elementsEqual(Self.tokenKey.utf8) else { continue }
            let value = try bytes.field(XDS.MapEntry.value, in: entry.range())
            let text = try value.span.field(XDS.Value.text, in: value.indices)
            guard !text.isEmpty else {
                let name = isEnv ? Self.envKey : Self.tokenKey
                throw Rejection("\(name) in node.metadata must be a string, and not empty")
            }
            if isEnv { env = text } else { token = text }
        }
    }
}

extension Span<UInt8> {
    /// The bytes of one field of the message in that range; empty if it is missing.
    fileprivate func field<Field: ProtobufField>(_ wanted: Field, in range: Range<Int>)
        throws(Rejection) -> [UInt8]
    {
        var reader = ProtobufReader(range)
        while let (field, value) = try reader.next(Field.self, self) {
            if field == wanted { return extracting(try value.range()).copied }
        }
        return []
    }
}
