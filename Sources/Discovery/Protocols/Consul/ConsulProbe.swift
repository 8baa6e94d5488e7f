internal import DiscoveryCore
internal import DiscoveryWire
internal import FoundationEssentials

/// What an HTTP, TCP or gRPC check of Consul's calls, and what it sends. Of several targets, HTTP
/// counts before TCP, and TCP before GRPC.
struct ConsulProbe {
    var check: Check
    /// With the password of the URL and the body: all that may be secret.
    private(set) var headers: [(name: String, value: String)] = []

    init(_ object: ConsulObject) throws(Rejection) {
        let url: [UInt8]
        if let http = try object.text("HTTP") {
            url = Array(http.utf8)
            check = try Self.target(url, "HTTP must be a URL like http://host:80/path", \.isHTTP)
        } else if let grpc = try object.text("GRPC"), !object.has("TCP") {
            // The name of a service is any text, and no URL.
            let escaped = grpc.flatMap { ["%": "%25", "#": "%23"][$0] ?? String($0) }
            url = Array(
                "\(try object.flag("GRPCUseTLS") ? "grpcs" : "grpc")://\(String(escaped))".utf8)
            check = try Self.target(url, "GRPC must be host:port or host:port/service", \.isGRPC)
        } else {
            url = Array("tcp://\(try object.text("TCP") ?? "")".utf8)
            check = try Self.target(url, "TCP must be host:port") { $0.kind == .tcp }
        }
        if check.isHTTP {
            try readRequest(object)
            try readHeaders(object, url: url)
        } else if check.kind == .tcp {
            check.shakesHands = try object.flag("TCPUseTLS")
        }
        // A redirect can lead a plain check to TLS.
        if check.sendsBytes { try readTLS(object) }
    }

    private static func target(_ url: [UInt8], _ rule: String, _ hasKind: (Check) -> Bool)
        throws(Rejection) -> Check
    {
        var cause = "it has a control character"
        do throws(Malformed) {
            let check = try Check(foreignURL: url)
            if !hasKind(check) {
                cause = "its scheme is \(check.kind.rawValue)"
            } else if url.allSatisfy({ $0 >= 0x20 && $0 != 0x7F }) {
                return check
            }
        } catch {
            cause = error.message
        }
        throw Rejection("Invalid check: \(rule), but \(cause)")
    }

    private mutating func readRequest(_ object: ConsulObject) throws(Rejection) {
        check.redirects = try object.flag("DisableRedirects") ? .off : .strict
        check.method = try object.text("Method")?.uppercased() ?? "GET"
        guard Check.isMethod(check.method) else {
            throw Rejection(
                "Invalid check: Method must be like GET, HEAD or POST, got "
                    + Message.quote(check.method))
        }
    }

    private mutating func readTLS(_ object: ConsulObject) throws(Rejection) {
        check.verifiesCertificate = try !object.flag("TLSSkipVerify")
        guard let name = try object.text("TLSServerName") else { return }
        do throws(Malformed) {
            check.serverName = try Check.host(name.utf8)
        } catch {
            throw Rejection("Invalid check: in TLSServerName, \(error.message)")
        }
    }

    private mutating func readHeaders(_ object: ConsulObject, url: [UInt8]) throws(Rejection) {
        for member in try object.map("Header") where member.value != .null {
            guard let values = ConsulObject.texts(member.value) else {
                throw Rejection(
                    "Invalid check: \(Message.quote(member.name)) in Header must be a list of "
                        + "strings")
            }
            // The node frames the request itself, as Go's client does.
            let name = member.name.lowercased()
            if CheckHeader.reserved.contains(name) { continue }
            // To Consul these are unset if they are empty, and a request has one host.
            let hasDefault = ["host", "user-agent", "accept", "authorization"].contains(name)
            let sent = values.prefix(name == "host" ? 1 : .max).filter { !hasDefault || $0 != "" }
            headers += sent.map { (member.name, String($0.map { $0 == "\t" ? " " : $0 })) }
        }
        if let credentials = Self.credentials(in: url),
            !headers.contains(where: { $0.name.lowercased() == "authorization" })
        {
            headers.append(("Authorization", "Basic " + Data(credentials).base64EncodedString()))
        }
        guard let body = try object.text("Body") else { return }
        check.hasBody = true
        headers.append((CheckHeader.bodyName, CheckHeader.value(ofBody: body)))
    }

    /// `user:password`, decoded; nil if the URL has no user.
    private static func credentials(in url: [UInt8]) -> [UInt8]? {
        guard let parts = URLParts(url), parts.hasUser,
            let end = url[..<parts.host.startIndex].lastIndex(of: UInt8(ascii: "@"))
        else { return nil }
        let text = Array(url[(parts.scheme.endIndex + "://".count)..<end])
        let colon = UInt8(ascii: ":")
        return Percent.decoded(text.span) + (text.contains(colon) ? [] : [colon])
    }
}
