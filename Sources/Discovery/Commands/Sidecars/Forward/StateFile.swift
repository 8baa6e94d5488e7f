internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// One file of `forward --state`: a line with a checksum, a line of JSON, and a body.
struct StateFile {
    /// The second format has a body in gzip.
    private static let (plainFormat, packedFormat): (Int64, Int64) = (1, 2)

    let fields: JSONTree
    let body: [UInt8]

    var bytes: [UInt8] {
        let content = Array(fields.json.utf8) + [0x0A] + body
        return Array(Self.digest(of: content[...]).utf8) + [0x0A] + content
    }

    /// Nil if the file is damaged, or has another format.
    init?(_ bytes: [UInt8]) {
        let parts = bytes.split(separator: 0x0A, maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3,
            parts[0].elementsEqual(Self.digest(of: bytes[parts[1].startIndex...]).utf8)
        else { return nil }
        (fields, body) = (JSONOutline(Array(parts[1]), depth: 0).tree, Array(parts[2]))
        if ![Self.plainFormat, Self.packedFormat].contains(fields["format"].integer) { return nil }
    }

    /// FNV-1a, because files outlive a release and the hashes of Core may change.
    static func digest(of bytes: ArraySlice<UInt8>) -> String {
        let hash = bytes.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        return String(hash as UInt64, radix: 16)
    }

    var servers: [String] { fields["servers"].items.map(\.text) }

    // MARK: A write

    init(_ due: DueWrite, at now: Moment) {
        body = due.request.body
        let acknowledged = now.wall - (now.monotonic - min(due.acknowledged, now.monotonic))
        fields = .record([
            "format": .integer(Self.plainFormat), "method": .text(due.request.method.rawValue),
            "target": .text(due.request.target), "headers": Self.tree(due.request.headers),
            "servers": .texts(due.home.servers), "acknowledged": acknowledged.tree,
            "cluster": due.home.cluster.map { .text($0.value) } ?? .null,
        ])
    }

    var request: AgentRequest? {
        Method(rawValue: fields["method"].text).map {
            AgentRequest($0, fields["target"].text, headers: headers("headers"), body: body)
        }
    }

    /// Nil in a file before release 2.1.
    var acknowledged: WallTime? { fields["acknowledged"].integerIfAny.map { WallTime($0) } }

    /// Release 1.6 saved none.
    var home: ClusterHome? {
        let cluster = fields["cluster"].textIfAny.map(ClusterIdentity.init(value:))
        return servers.isEmpty ? nil : ClusterHome(cluster: cluster, servers: servers)
    }

    // MARK: A list

    /// `token`: the `mark` of the token of `forward`.
    init(_ key: ListKey, _ list: RememberedList, servers: [String], token: String) {
        let response = list.response
        var headers = response.headers
        headers["Content-Type"] = nil
        body = response.body.bytes
        fields = .record([
            "format": .integer(response.isPacked ? Self.packedFormat : Self.plainFormat),
            "servers": .texts(servers), "token": .text(token), "target": .text(key.target),
            "headers": Self.tree(key.request.headers), "version": .integer(list.version),
            "for_everybody": .count(key.audience == .everybody ? 1 : 0),
            "status": .count(response.status), "response_headers": Self.tree(headers),
            "type": .text(response.headers["Content-Type"] ?? ""),
        ])
    }

    /// Tells tokens apart, and is too short to show one.
    static func mark(of token: String) -> String {
        String(digest(of: ArraySlice(token.utf8)).suffix(8))
    }

    /// Nil in a file of release 1.6.
    var token: String? { fields["token"].textIfAny }

    /// The key is made anew from its request, because a release may spell it differently.
    func list(confirmed: Instant) -> (key: ListKey, list: RememberedList)? {
        let saved = AgentRequest(.get, fields["target"].text, headers: headers("headers"))
        let isPolled = saved.route == .polls
        let request = isPolled ? saved.setting("latest_timestamp", to: "0") : saved
        guard let key = request.kind.keys.first else { return nil }
        var response = AgentResponse(
            status: Int(fields["status"].integer), headers: headers("response_headers"),
            body: SharedBody(body), isPacked: fields["format"].integer == Self.packedFormat)
        response.headers["Content-Type"] = fields["type"].text
        if request.route != nil, !isPolled { response.code = response.nativeCode }
        var list = RememberedList(
            response: response, version: fields["version"].integer, confirmed: confirmed)
        if isPolled { list.content = Poll.content(of: JSONOutline(body, depth: 2)) }
        return (fields["for_everybody"].integer == 1 ? key.forEverybody : key, list)
    }

    private static func tree(_ headers: Headers) -> JSONTree {
        .list(headers.fields.map { .texts([$0.name, $0.value]) })
    }

    private func headers(_ name: String) -> Headers {
        Headers(fields[name].items.map { ($0.items.first?.text ?? "", $0.items.last?.text ?? "") })
    }
}
