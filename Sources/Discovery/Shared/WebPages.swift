internal import DiscoveryCore
package import DiscoveryHTTP

/// Keeps web pages from using the registry through the browsers of their readers.
///
/// The owner of a name can let it lead to any address (DNS rebinding). A page of that name then
/// passes for a page of this program. Only the header `Host` shows the difference.
package enum WebPages {
    /// Whether the request calls this program by a name that a stranger may own.
    package static func hasForeignHost(_ request: borrowing Request) -> Bool {
        guard let host = text(of: "Host", in: request) else { return false }
        // Browsers leave port 80 out.
        guard let place = ServerAddress(host) ?? ServerAddress("\(host):80") else { return true }
        return !place.isLoopback && IPAddress(place.host) == nil
    }

    /// Answers a request that has a foreign host.
    package static func refuseHost(of request: borrowing Request, on loop: EventLoop) {
        let head = ReplyHead(
            status: 403, reason: "Forbidden", contentType: "text/plain; charset=utf-8")
        let text = "this port is for its own machine: call it by its IP address, or as localhost\n"
        loop.reply(request.ticket, head, SharedBody(Array(text.utf8)))
    }

    package static func text(of name: StaticString, in request: borrowing Request) -> String? {
        request.withHeader(name) { value in
            if let value { String(decoding: value.copied, as: UTF8.self) } else { nil }
        }
    }
}
