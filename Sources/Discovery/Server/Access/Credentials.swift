internal import DiscoveryHTTP

/// What a request shows of its sender.
struct Credentials {
    /// The token that it sends; nil: none.
    let token: [UInt8]?
    /// The address that it comes from, an IP literal.
    let remote: String
    /// Names for which it has shown a certificate that was checked.
    let names: Set<String>

    init(token: [UInt8]? = nil, remote: String, names: Set<String> = []) {
        self.token = token
        self.remote = remote
        self.names = names
    }

    /// Reads only what somebody in `principals` can be known by.
    init(_ request: borrowing Request, token: [UInt8]? = nil, among principals: Principals) {
        var certified: Set<String> = []
        for name in principals.certificates where request.isCertified(for: name) {
            certified.insert(name)
        }
        self.init(
            token: token != nil || !principals.hasTokens ? token : Token.sent(with: request),
            remote: request.remoteAddress, names: certified)
    }
}
