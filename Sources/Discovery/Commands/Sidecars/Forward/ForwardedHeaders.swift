/// Chooses the headers that the forwarder passes on: all but those that it names. So a header that
/// a node or a client learns to read needs no change here.
enum ForwardedHeaders {
    typealias Headers = [(name: String, value: String)]

    /// These describe one connection (RFC 9110, 7.6.1), or the framing on it.
    private static let hopByHop: Set = [
        "connection", "keep-alive", "proxy-authenticate", "proxy-authorization", "proxy-connection",
        "te", "trailer", "transfer-encoding", "upgrade", "http2-settings", "content-length",
    ]
    /// With these a client could pose as a peer, or as another address.
    private static let posing: Set = [
        "discovery-node", "discovery-cluster", "discovery-exchange", "discovery-capabilities",
        "discovery-settings", "x-forwarded-for", "x-real-ip", "forwarded",
    ]

    private static let ofAnyRequest = hopByHop.union(posing).union([
        "host", "expect", "accept-encoding",
    ])
    private static let ofRequestWithToken = ofAnyRequest.union([
        "discovery-token", "x-consul-token",
    ])
    /// The body is passed on decoded, and the loop writes its type and the date.
    private static let ofAnyReply = hopByHop.union(posing).union([
        "content-type", "content-encoding", "vary", "date",
    ])

    /// `hasToken`: the forwarder sends its own token in the place of the client's.
    static func ofRequest(_ headers: Headers, hasToken: Bool) -> Headers {
        passed(headers, except: hasToken ? ofRequestWithToken : ofAnyRequest)
    }

    static func ofReply(_ headers: Headers) -> Headers { passed(headers, except: ofAnyReply) }

    private static func passed(_ headers: Headers, except dropped: Set<String>) -> Headers {
        let names = headers.map { $0.name.lowercased() }
        let options = zip(names, headers).filter { $0.0 == "connection" }
            .flatMap { $0.1.value.lowercased().split { $0 == "," || $0 == " " }.map(String.init) }
        return zip(names, headers).filter { !dropped.contains($0.0) && !options.contains($0.0) }
            .map(\.1)
    }
}
