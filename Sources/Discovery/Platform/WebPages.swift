internal import DiscoveryCore
package import DiscoveryHTTP
internal import DiscoveryWire

/// Keeps web pages from using the registry through the browsers of their readers.
///
/// The owner of a name can let it lead to any address (DNS rebinding). A page of that name then
/// passes for a page of this program. Only the header `Host` shows the difference.
package enum WebPages {
    /// Nobody can register a name under these.
    private static let reservedSuffixes = [".localhost", ".internal", ".consul"]

    /// The host name, and the names in /etc/hosts, for which the machine asks no name server.
    private static let machineNames: Set<String> = {
        let hosts: String
        do { hosts = try TextFile.read("/etc/hosts", bytesMax: 1 << 20) } catch { hosts = "" }
        let names = hosts.split(whereSeparator: \.isNewline).flatMap { line in
            line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace).dropFirst()
        }
        return Set(names.map { $0.lowercased() } + [Machine.current().hostName.lowercased()])
    }()

    /// Whether the request calls this program by a name that a stranger may own. `ownNames`: in
    /// lower case.
    package static func hasForeignHost(_ request: borrowing Request, ownNames: Set<String> = [])
        -> Bool
    {
        request.withHeader("Host") { value in
            // Nearly all requests name an IPv4 address, which has no letter.
            guard let value, value.indices.contains(where: { value[$0] > UInt8(ascii: ":") })
            else { return false }
            return isForeign(String(decoding: value.copied, as: UTF8.self), ownNames: ownNames)
        }
    }

    package static func isForeign(_ host: String, ownNames: Set<String> = []) -> Bool {
        if host.hasPrefix("[") { return false }
        var name = host.prefix { $0 != ":" }.lowercased()
        if name.hasSuffix(".") { name.removeLast() }
        return name.contains(".") && IPAddress(name) == nil && !ownNames.contains(name)
            && !reservedSuffixes.contains(where: name.hasSuffix) && !machineNames.contains(name)
    }

    /// Answers a request that has a foreign host. `proxyRemedy`: what a proxy can do instead.
    package static func refuseHost(
        of request: borrowing Request, proxyRemedy: String = "", on loop: EventLoop
    ) {
        let text =
            "this port is for its own machine: call it by its IP address, or as localhost"
            + proxyRemedy
        // kratos reads no body of an HTTP error, and would take the refusal for a success.
        let path = request.withTarget { path, _ in PathText.cleaned(path) }
        guard let route = Route(path: String(decoding: path, as: UTF8.self)) else {
            let head = ReplyHead(
                status: 403, reason: "Forbidden", contentType: "text/plain; charset=utf-8")
            return loop.reply(request.ticket, head, SharedBody(Array("\(text)\n".utf8)))
        }
        var body: [UInt8] = []
        ResponseWriter.append(.refused(.forbidden, text), to: &body)
        let code = Refusal.forbidden.code
        let head = ReplyHead(
            status: 200, reason: "OK", contentType: "application/json; charset=utf-8",
            headers: [("Kratos-Status-Code", "\(code)"), NativeConventions.cacheControl])
        let adapted = NativeConventions(of: request, to: route)?.adapt(head, code: code)
        loop.reply(request.ticket, adapted ?? head, SharedBody(body))
    }

    package static func text(of name: StaticString, in request: borrowing Request) -> String? {
        request.withHeader(name) { value in
            if let value { String(decoding: value.copied, as: UTF8.self) } else { nil }
        }
    }
}
