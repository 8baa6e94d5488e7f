internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// Lists and watches the objects that have the label. The caller waits.
struct KubernetesAPI {
    enum Kind: String {
        case slices = "EndpointSlice"
        case services = "Service"

        fileprivate var group: String { self == .slices ? "apis/discovery.k8s.io/v1" : "api/v1" }
    }

    let address: CallAddress
    /// The path of the API server behind a proxy.
    let root: String
    /// Nil: all namespaces.
    let namespace: String?
    /// Read for each request, because tokens rotate.
    let tokenFile: String?
    let loop: LoopHandle
    let retryAfter = RetryAfter()

    /// A page of full slices takes some 10 MB while it is parsed.
    private static let pageSize = 50
    private static let pagesMax = 20_000
    /// The server ends a watch after this, and may send a bookmark just before.
    private static let watchSeconds = 60
    private static let callSeconds = watchSeconds + 10
    private static let valuesMax = 2_000_000

    /// Returns the version to watch from. Throws unless all pages have come.
    func list(_ kind: Kind = .slices, _ visit: (JSONTree) -> Void) throws(CommandFailure) -> String
    {
        var (next, seen) = ("", Set<Int>())
        while seen.insert(next.hashValue).inserted, seen.count <= Self.pagesMax {
            let stream = try get(
                kind, [("limit", "\(Self.pageSize)"), ("continue", next)], bytesMax: 1 << 25)
            var body: [UInt8] = []
            while let lines = try Self.lines(of: stream, within: TimeSpan.minute) {
                body += lines.joined()
            }
            let page = try Self.parse(body)
            let version = page["metadata"]["resourceVersion"].text
            // Anything else would pass for an empty list.
            guard page["kind"].text == "\(kind.rawValue)List", !version.isEmpty else {
                throw Self.failure("the response is no list of \(kind.rawValue)s; check --api")
            }
            for item in page["items"].items { visit(item) }
            next = page["metadata"]["continue"].text
            if next.isEmpty { return version }
        }
        throw Self.failure(
            "the list repeats a page, or has over \(Self.pagesMax) pages; a proxy before the API "
                + "server must pass the parameter continue on")
    }

    /// One request after the other, each from the version of the last event.
    struct Watch {
        fileprivate let api: KubernetesAPI
        fileprivate var version: String
        fileprivate var stream: LineStream
        fileprivate var isSilent = true
        fileprivate var began = Clocks.now.monotonic

        /// Visits the slices that have changed. After an error only a new list is right.
        mutating func read(
            within time: TimeSpan, _ visit: (JSONTree, _ isDeleted: Bool) -> Void
        )
            throws(CommandFailure) -> SourceNews
        {
            guard let lines = try lines(of: stream, within: time) else {
                let now = Clocks.now.monotonic
                // A watch without an event is usual in a quiet cluster. But a server also says
                // nothing about a version from the future, as after a restore of etcd.
                if isSilent, now - began > watchSeconds / 2 * TimeSpan.second { return .needsList }
                if isSilent { throw failure("a watch has ended early, without an event") }
                (stream, isSilent, began) = (try api.events(after: version), true, now)
                return .nothing
            }
            for line in lines {
                let event = try parse(line)
                let object = event["object"]
                switch event["type"].text {
                case "ADDED", "MODIFIED": visit(object, false)
                case "DELETED": visit(object, true)
                case "BOOKMARK": break
                default:
                    throw failure("the watch has failed: \(object["message"].text.prefix(400))")
                }
                (version, isSilent) = (
                    object["metadata"]["resourceVersion"].textIfAny ?? version, false
                )
            }
            return lines.isEmpty ? .nothing : .heard
        }
    }

    func watch(from version: String) throws(CommandFailure) -> Watch {
        Watch(api: self, version: version, stream: try events(after: version))
    }

    private func events(after version: String) throws(CommandFailure) -> LineStream {
        let query = [
            ("watch", "1"), ("allowWatchBookmarks", "true"), ("resourceVersion", version),
            ("timeoutSeconds", "\(Self.watchSeconds)"),
        ]
        return try get(.slices, query, bytesMax: 1 << 40)
    }

    private func get(_ kind: Kind, _ query: [(String, String)], bytesMax: Int)
        throws(CommandFailure)
        -> LineStream
    {
        let query = FormText.join(
            [("labelSelector", EndpointSlice.label)] + query.filter { !$1.isEmpty })
        let scope = namespace.map { "/namespaces/\($0)" } ?? ""
        let path = "\(root)/\(kind.group)\(scope)/\(kind.rawValue.lowercased())s"
        var call = OutgoingCall(
            .get, "\(path)?\(query)", at: address, timeoutMilliseconds: Self.callSeconds * 1_000,
            replyBytesMax: bytesMax)
        call.headers = [("Accept", "application/json"), ("User-Agent", "discovery-importer")]
        if let token = try token() { call.headers.append(("Authorization", "Bearer \(token)")) }
        retryAfter.wait()
        return LineStream(call, on: loop, retryAfter: retryAfter)
    }

    func token() throws(CommandFailure) -> String? {
        try tokenFile.map { path throws(CommandFailure) in try Secret.file(path).read() }
    }

    private static func lines(of stream: LineStream, within time: TimeSpan)
        throws(CommandFailure) -> [[UInt8]]?
    {
        let lines: [[UInt8]]?
        do { lines = try stream.next(within: time) } catch { throw failure("\(error)") }
        if lines == [] || stream.status == 200 { return lines }
        var cause = "HTTP status \(stream.status)"
        if case .success(let status) = Result(catching: { try parse(Array((lines ?? []).joined())) }
        ) {
            cause += ": \(status["message"].text.prefix(400))"
        }
        stream.awaitEnd()
        throw failure(cause)
    }

    private static func parse(_ text: [UInt8]) throws(CommandFailure) -> JSONTree {
        do {
            return try JSONTree.read(text.span, "the response", valuesMax: valuesMax)
        } catch {
            throw failure(error.message)
        }
    }

    private static func failure(_ cause: String) -> CommandFailure {
        .inconclusive("the API server: \(cause)")
    }
}
