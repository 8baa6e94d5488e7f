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

    /// `hasToken`: the forwarder sends its own token in the place of the client's.
    static func ofRequest(_ headers: Headers, hasToken: Bool) -> Headers {
        let own =
            ["host", "expect", "accept-encoding"]
            + (hasToken ? ["discovery-token", "x-consul-token"] : [])
        return passed(headers, except: own)
    }

    /// The body is passed on decoded, and the loop writes its type and the date.
    static func ofReply(_ headers: Headers) -> Headers {
        passed(headers, except: ["content-type", "content-encoding", "vary", "date"])
    }

    private static func passed(_ headers: Headers, except own: [String]) -> Headers {
        let options = headers.filter { $0.name.lowercased() == "connection" }
            .flatMap { $0.value.lowercased().split { $0 == "," || $0 == " " }.map(String.init) }
        let dropped = hopByHop.union(posing).union(own).union(options)
        return headers.filter { !dropped.contains($0.name.lowercased()) }
    }
}
