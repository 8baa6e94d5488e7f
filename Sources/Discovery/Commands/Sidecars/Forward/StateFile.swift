internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// One file of `forward --state`: a line with a checksum, a line of JSON, and a body.
struct StateFile {
    private static let format: Int64 = 1

    let fields: JSONTree
    let body: [UInt8]

    var bytes: [UInt8] {
        let content =
            Array(fields.adding(["format": .integer(Self.format)]).json.utf8) + [0x0A] + body
        return Array(Self.digest(of: content[...]).utf8) + [0x0A] + content
    }

    /// Nil if the file is damaged, or has another format.
    init?(_ bytes: [UInt8]) {
        let parts = bytes.split(separator: 0x0A, maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3,
            parts[0].elementsEqual(Self.digest(of: bytes[parts[1].startIndex...]).utf8)
        else { return nil }
        (fields, body) = (JSONOutline(Array(parts[1]), depth: 0).tree, Array(parts[2]))
        if fields["format"].integer != Self.format { return nil }
    }

    /// FNV-1a, because files outlive a release and the hashes of Core may change.
    static func digest(of bytes: ArraySlice<UInt8>) -> String {
        let hash = bytes.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        return String(hash as UInt64, radix: 16)
    }

    // MARK: A write

    init(_ request: AgentRequest) {
        body = request.body
        fields = .record([
            "method": .text(request.method.rawValue), "target": .text(request.target),
            "headers": Self.tree(request.headers),
        ])
    }

    var request: AgentRequest? {
        Method(rawValue: fields["method"].text).map {
            AgentRequest($0, fields["target"].text, headers: pairs("headers"), body: body)
        }
    }

    // MARK: A list

    init(_ key: ListKey, _ list: RememberedList, servers: [String]) {
        body = list.response.body
        fields = .record([
            "servers": .texts(servers), "target": .text(key.target),
            "headers": Self.tree(key.headers.map { ($0, $1) }), "version": .integer(list.version),
            "status": .count(list.response.status), "type": .text(list.response.contentType),
            "response_headers": Self.tree(list.response.headers),
        ])
    }

    var servers: [String] { fields["servers"].items.map(\.text) }

    var key: ListKey {
        ListKey(target: fields["target"].text, headers: Dictionary(pairs("headers")) { $1 })
    }

    func list(confirmed: Instant) -> RememberedList {
        let response = AgentResponse(
            status: Int(fields["status"].integer), contentType: fields["type"].text,
            headers: pairs("response_headers"), body: body)
        return RememberedList(
            response: response, version: fields["version"].integer, confirmed: confirmed)
    }

    private static func tree(_ pairs: AgentRequest.Pairs) -> JSONTree {
        .list(pairs.map { .texts([$0.name, $0.value]) })
    }

    private func pairs(_ name: String) -> AgentRequest.Pairs {
        fields[name].items.map { ($0.items.first?.text ?? "", $0.items.last?.text ?? "") }
    }
}
