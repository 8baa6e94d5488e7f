internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The instances of one source as their importer has written them, without drains and health, also
/// the unlisted instances. They come from a catalog, so the caller needs no right to other apps.
struct ImportedQuery: TruncationReporter {
    fileprivate let source: ImportedList.Source
    fileprivate let isDigestOnly: Bool
    fileprivate var isTruncated = false

    static var route: HTTPRoute {
        var route = HTTPRoute(
            "imported", [.get], Route.imported.path, .query,
            encoder: NativeEncoder.shared(for: .plain)
        ) {
            request, _, _ throws(Rejection) in
            let parameters = Parameters(queryOf: request)
            let (env, name) = (try parameters.name("env"), try parameters.name("source"))
            if env.isEmpty || name.isEmpty { throw Rejection("env and source are required") }
            let query = ImportedQuery(
                source: .init(env: env, name: name),
                isDigestOnly: parameters.text("digest_only") == "true")
            // Any team can put this source on its own instances.
            var read = Query(.catalog(env: env))
            read.isOfOwnApps = true
            // With `partial`, a node that withholds all lists can be filled.
            if parameters.text("partial") == "true" { read.reader = .provider }
            return .operation(.query(read), AnyEncoder(query))
        }
        route.refusesUnknownToken = true
        return route
    }

    /// Importers ask for the digest every few seconds, so that request reads no denied app.
    func reporting(denied: @autoclosure () -> CatalogView) -> ImportedQuery {
        if isDigestOnly { return self }
        let view = denied()
        var query = self
        query.isTruncated =
            view.unlistedInstances.contains(where: source.owns)
            || view.apps.contains { $0.instances.contains(where: source.owns) }
        return query
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        guard case .catalog(let view) = outcome else {
            return try NativeEncoder.shared(for: .plain).base.encode(outcome, into: &body)
        }
        return try body.respond(from: ImportedList.self, source, of: view) {
            list, body throws(MemoryShortage) in
            let unlisted = view.unlistedInstances.compactMap(list.own)
            let digest = unlisted.reduce(list.digest) { $0 ^ ImportedList.digest(of: $1) }
            body.bytes.append(#"{"code":0,"message":"0","ttl":1,"data":{"digest":""#)
            body.bytes += String(digest, radix: 16).utf8
            body.bytes.append(#"","instances":["#)
            if !isDigestOnly {
                try list.instances.append(to: &body)
                try body.stream { out, spill throws(MemoryShortage) in
                    for (index, instance) in unlisted.enumerated() {
                        if index + list.instances.count > 0 { out.append(",") }
                        out += ImportedList.json(of: instance)
                        if out.count >= ResponseBody.smallBytesMax / 2 { try spill(&out) }
                    }
                }
            }
            body.bytes.append(isDigestOnly ? "]}}" : #"],"truncated":\#(isTruncated)}}"#)
            return NativeHeads.read
        }
    }
}

private struct ImportedList: MaterializedList {
    struct Source: ListForm {
        let env: [UInt8]
        let name: [UInt8]

        var byteCount: Int { env.count + name.count }

        func owns(_ instance: Instance) -> Bool {
            instance.content.value(for: ImporterConventions.sourceKey) == name[...]
        }
    }

    private let source: Source
    var instances = EncodedList<ListedKey>()
    private(set) var digest: UInt64 = 0

    init(_ source: Source) { self.source = source }

    var byteCount: Int { instances.byteCount }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)
    {
        for change in diff.changes {
            let (old, new) = (own(change.old), own(change.new))
            if old == nil, new == nil { continue }
            for case let instance? in [old, new] { digest ^= Self.digest(of: instance) }
            try instances.set(ListedKey(change.key), to: new.map(Self.json) ?? [], in: memory)
        }
    }

    static func digest(of instance: Instance) -> UInt64 {
        ImporterConventions.digest(
            names(of: instance.key) + instance.content.addresses, instance.ownStatus)
    }

    func own(_ instance: Instance?) -> Instance? {
        instance.map(source.owns) == true ? instance : nil
    }

    private static func names(of key: InstanceKey) -> [[UInt8]] {
        [key.appid, key.zone, key.hostname].map { Array(key.packed[$0.range]) }
    }

    static func json(of instance: Instance) -> [UInt8] {
        let content = instance.content.unpacked
        var out = Array(#"{"status":\#(instance.ownStatus.rawValue)"#.utf8)
        for (name, text) in zip(["appid", "zone", "hostname"], names(of: instance.key)) {
            out += #","\#(name)":"#.utf8
            out.append(quoted: text.span)
        }
        out.append(#","version":"#)
        out.append(quoted: content.version.span)
        out.append(#","addrs":["#)
        for (index, address) in content.addrs.enumerated() {
            if index > 0 { out.append(",") }
            out.append(quoted: address.span)
        }
        out.append(#"],"metadata":"#)
        out.append(object: content.metadata)
        out.append("}")
        return out
    }
}
