internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

extension WebPages {
    /// The answer to a write that a web page sends; nil if no page sends it, or the dashboard does.
    /// Browsers name the page's site in `Origin`, and no SDK sends that header.
    static func rejection(ofWrite request: borrowing Request, isAdmin: Bool, hasLogin: Bool)
        -> Rejection?
    {
        guard let origin = text(of: "Origin", in: request) else { return nil }
        guard isAdmin else { return foreignPage }
        // A browser sends this only to HTTPS and to loopback, where no name can be rebound. It
        // holds behind a proxy that changes `Host`.
        if text(of: "Sec-Fetch-Site", in: request) == "same-origin" { return nil }
        guard let host = text(of: "Host", in: request), origin.hasSuffix("//\(host)") else {
            return foreignPage
        }
        // A page from port 443 reaches this port only through a proxy with its name's certificate.
        let isCertified = origin.hasPrefix("https://") && !host.contains(":")
        return hasLogin || isCertified || !hasForeignHost(request) ? nil : foreignName
    }

    private static let foreignName = Rejection(
        "to drain instances, open the dashboard over HTTPS, by the IP address of the node, or as "
            + "localhost", refusal: .forbidden)
    private static let foreignPage = Rejection(
        "web pages of other sites may not write to this registry", refusal: .forbidden)
}
