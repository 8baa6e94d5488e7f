internal import DiscoveryCore
package import DiscoveryHTTP
internal import DiscoveryWire

/// Keeps web pages from using the registry through the browsers of their readers.
///
/// The owner of a name can let it lead to any address (DNS rebinding). A page of that name then
/// passes for a page of this program. Only the header `Host` shows the difference.
package enum WebPages {
    /// Whether the request calls this program by a name that a stranger may own.
    package static func hasForeignHost(_ request: borrowing Request) -> Bool {
        guard let host = text(of: "Host", in: request) else { return false }
        // Browsers leave port 80 out.
        guard let place = Endpoint(host) ?? Endpoint("\(host):80") else { return true }
        return !place.isLoopback && IPAddress(place.host) == nil
    }

    /// Answers a request that has a foreign host.
    package static func refuseHost(of request: borrowing Request, on loop: EventLoop) {
        let head = ReplyHead(
            status: 403, reason: "Forbidden", contentType: "text/plain; charset=utf-8")
        let text = "this port is for its own machine: call it by its IP address, or as localhost\n"
        loop.reply(request.ticket, head, SharedBody(Array(text.utf8)))
    }

    /// The answer to a write that a web page sends; nil if no page sends it, or the dashboard does.
    /// Browsers name the page's site in `Origin`, and no SDK sends that header.
    static func rejection(ofWrite request: borrowing Request, isAdmin: Bool) -> Rejection? {
        guard let origin = text(of: "Origin", in: request) else { return nil }
        guard isAdmin, let host = text(of: "Host", in: request), origin.hasSuffix("//\(host)")
        else { return foreignPage }
        return hasForeignHost(request) ? foreignName : nil
    }

    private static func text(of name: StaticString, in request: borrowing Request) -> String? {
        request.withHeader(name) { value in
            if let value { String(decoding: value.copied, as: UTF8.self) } else { nil }
        }
    }

    private static let foreignName = Rejection(
        "to drain instances, open the dashboard by the IP address of the node, or as localhost",
        refusal: .forbidden)
    private static let foreignPage = Rejection(
        "web pages of other sites may not write to this registry", refusal: .forbidden)
}
