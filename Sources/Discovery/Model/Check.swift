/// A health check that an instance declares.
package struct Check: Equatable, Sendable {
    package enum Kind: String, Sendable {
        case tcp, http, https, grpc, grpcs
        /// Fails while the last renewal is older than `interval`.
        case ttl
    }

    /// What a status from 300 to 399 means.
    package enum Redirects: String, Sendable {
        /// A redirect is followed. One that leads to no final status is a warning.
        case lenient
        /// A redirect is followed, and whatever happens there counts, as in Consul.
        case strict
        /// A redirect is a failure.
        case off
    }

    /// Why a check is made. All but the first are *implicit*: TCP checks that the node adds to an
    /// instance without checks, and that count only at a port which once accepted.
    package enum Role: Sendable {
        case declared
        /// No hang-up or late renewal can point to the crash of a permanent instance.
        case permanent
        /// The same, but Kubernetes knows best whether a pod's machine is there.
        case pod
        /// The instance's heartbeats are overdue.
        case lease
    }

    package var kind: Kind
    /// A name or an IP address, in lower case.
    package var host = ""
    package var port: UInt16 = 0
    /// With the query. For gRPC, a slash and the name of the service.
    package var path = ""
    package var interval = 10 * TimeSpan.second
    package var timeout = 2 * TimeSpan.second
    /// How many results in a row make the state worse, and better.
    package var failures = 2
    package var successes = 1
    package var verifiesCertificate = true
    package var method = "GET"
    /// Whether a new instance is critical until its checks have passed.
    package var startsCritical = false
    package var redirects = Redirects.lenient
    /// One of `callerAliases`, which the client has written in place of `localhost`.
    package var alias: String?
    /// The name that the certificate must have, if not that of the host.
    package var serverName: String?
    /// Whether a TCP check makes a TLS handshake.
    package var shakesHands = false
    /// Whether the request has a body; see `CheckHeader.bodyName`.
    package var hasBody = false
    package var role = Role.declared

    package static let safeMethods = ["GET", "HEAD", "OPTIONS"]
    /// To a program, these addresses are its own machine.
    static let callerAliases = ["127.0.0.1", "::1", "0.0.0.0", "::"]

    package var isImplicit: Bool { role != .declared }
    package var isHTTP: Bool { kind == .http || kind == .https }
    package var isGRPC: Bool { kind == .grpc || kind == .grpcs }
    package var usesTLS: Bool { kind == .https || kind == .grpcs || shakesHands }
    package var sendsBytes: Bool { isHTTP || isGRPC || shakesHands }
    /// Whether the check could change something, so that a client could use a node to stop other
    /// services. To a server of a protocol with lines, a body is any command.
    package var isUnsafe: Bool { hasBody || !Self.safeMethods.contains(method) }
    /// 0 for a probe.
    package var ttl: TimeSpan { kind == .ttl ? interval : .zero }
    /// The host as the client has written it.
    package var writtenHost: String { alias ?? host }
    package var authority: String { authority(of: host) }
    /// A check of `localhost` calls the registration's source, but this header keeps the host as it
    /// was written.
    package var hostHeader: String { authority(of: writtenHost) }

    private func authority(of host: String) -> String {
        let name = host.contains(":") ? "[\(host)]" : host
        return (kind, port) == (.http, 80) || (kind, port) == (.https, 443)
            ? name : "\(name):\(port)"
    }

    package static func isLoopback(_ host: String) -> Bool {
        host == "localhost" || host == "::1" || host.hasPrefix("127.")
    }

    /// Names the check in the reason of a failure. The query is left out.
    package var subject: String {
        if kind == .ttl { return "ttl" }
        return String("\(kind.rawValue)://\(authority)\(path.prefix { $0 != "?" })".prefix(100))
    }
}

extension Check {
    /// The check of a permanent instance that declares none. Nil if no address has a port.
    package static func implicit(for addresses: [[UInt8]], _ role: Role) -> Check? {
        do throws(Malformed) {
            var check = try Check(Array("tcp interval=30s".utf8), addresses: addresses)
            check.role = role
            return check
        } catch {
            return nil
        }
    }
}

/// Why a declaration is malformed.
package struct Malformed: Error {
    package let message: String

    init(_ message: String) { self.message = message }

    /// A client's text, short and printable.
    static func quote(_ text: some Sequence<UInt8>) -> String {
        let bytes = text.prefix(60).map { (0x20..<0x7F).contains($0) ? $0 : UInt8(ascii: "?") }
        return "\"\(String(decoding: bytes, as: UTF8.self))\""
    }

    /// Reads a duration like `10s` in a range of milliseconds.
    static func duration(
        _ text: some Collection<UInt8>, _ name: String, in range: ClosedRange<Int>
    ) throws(Malformed) -> TimeSpan {
        guard let value = DurationText.milliseconds(String(decoding: text, as: UTF8.self)),
            range.contains(value)
        else {
            let bounds = [range.lowerBound, range.upperBound].map(DurationText.text)
            throw Malformed(
                "\(name) must be a whole number with a unit, from \(bounds[0]) to \(bounds[1]), "
                    + "got \(quote(text))")
        }
        return Int64(value) * TimeSpan.millisecond
    }
}

/// Reads `TARGET name=value …`.
extension Check {
    static let bytesMax = 1_024

    /// `addresses`: those of the instance, to which the targets `tcp`, `grpc` and `/path` refer.
    /// `startsCritical`: for a probe that states no `initial`.
    init(_ text: [UInt8], addresses: [[UInt8]], startsCritical: Bool = false) throws(Malformed) {
        if text.count > Self.bytesMax { throw Malformed("more than \(Self.bytesMax) bytes") }
        let words = text.split { $0 == 0x20 || (0x09...0x0D).contains($0) }
        let target = Array(words.first ?? [])
        if let check = try Self.behindStandIn(target, startsCritical: startsCritical) {
            self = check
            return
        }
        if target.starts(with: "ttl=".utf8) {
            if words.count > 1 { throw Malformed("a ttl check has no options") }
            self.init(kind: .ttl, failures: 1)
            interval = try Malformed.duration(target.dropFirst(4), "ttl", in: 1_000...86_400_000)
            return
        }
        self = try Self.read(target, addresses)
        self.startsCritical = startsCritical
        for word in words.dropFirst() { try set(word) }
        try readFragment(of: target)
    }

    static func read(_ target: [UInt8], _ addresses: [[UInt8]]) throws(Malformed) -> Check {
        if target.elementsEqual("tcp".utf8) {
            guard let url = addresses.lazy.compactMap(URLParts.init).first else {
                throw Malformed("tcp needs an address with a port in addrs")
            }
            return try check(.tcp, at: url, path: [])
        }
        if target.elementsEqual("grpc".utf8) {
            for url in addresses.compactMap(URLParts.init) {
                guard let kind = kind(of: url), Check(kind: kind).isGRPC else { continue }
                return try check(kind, at: url, path: [])
            }
            throw Malformed("grpc needs a grpc:// or grpcs:// address with a port in addrs")
        }
        if target.first == UInt8(ascii: "/") {
            for url in addresses.compactMap(URLParts.init) {
                guard let kind = kind(of: url), Check(kind: kind).isHTTP else { continue }
                return try check(kind, at: url, path: target.prefix { $0 != UInt8(ascii: "#") })
            }
            throw Malformed("a path needs an http:// or https:// address in addrs")
        }
        guard let url = URLParts(target), let kind = kind(of: url) else {
            throw Malformed(
                "the check must begin like http://host:port/path, grpc://host:port/service, "
                    + "tcp://host:port, /path, grpc, tcp or ttl=30s, got \(Malformed.quote(target))"
            )
        }
        if url.hasUser { throw Malformed("a URL must have no password: consumers see metadata") }
        if kind == .tcp, url.path.count > 1 { throw Malformed("a tcp check has no path") }
        return try check(kind, at: url, path: url.path)
    }

    private static func kind(of url: URLParts) -> Kind? {
        let kind = Kind(rawValue: String(decoding: url.scheme, as: UTF8.self).lowercased())
        return kind == .ttl ? nil : kind
    }

    /// Host and path go into a request as they are, so they hold nothing that could break it.
    private static func check(
        _ kind: Kind, at url: URLParts, path: ArraySlice<UInt8>
    ) throws(Malformed) -> Check {
        let host = try host(url.host)
        guard path.allSatisfy({ (0x21..<0x7F).contains($0) }) else {
            throw Malformed("the path must be percent-encoded, got \(Malformed.quote(path))")
        }
        let slash = path.first == UInt8(ascii: "/") ? "" : "/"
        return Check(
            kind: kind, host: host, port: url.port,
            path: kind == .tcp ? "" : slash + String(decoding: path, as: UTF8.self))
    }

    /// Returns the host in lower case.
    package static func host(_ text: some Collection<UInt8>) throws(Malformed) -> String {
        let host = String(decoding: text, as: UTF8.self).lowercased()
        guard (1...253).contains(text.count), text.allSatisfy({ $0 < 0x80 }),
            host.allSatisfy({ $0.isLetter || $0.isNumber || ".-_:".contains($0) })
        else { throw Malformed("\(Malformed.quote(text)) is no host name or IP address") }
        return host
    }

    mutating func set(_ option: ArraySlice<UInt8>) throws(Malformed) {
        let name = String(decoding: option.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self)
        let value = option.drop { $0 != UInt8(ascii: "=") }.dropFirst()
        let text = String(decoding: value, as: UTF8.self)
        switch name {
        case "interval": interval = try Malformed.duration(value, name, in: 1_000...3_600_000)
        case "timeout": timeout = try Malformed.duration(value, name, in: 100...30_000)
        case "failures", "successes":
            guard let count = Int(text), (1...100).contains(count) else {
                throw Malformed("\(name) must be from 1 to 100, got \(Malformed.quote(value))")
            }
            if name == "failures" { failures = count } else { successes = count }
        case "verify":
            guard kind == .https || kind == .grpcs, let flag = Bool(text) else {
                throw Malformed("verify must be true or false, and is only for https and grpcs")
            }
            verifiesCertificate = flag
        case "method":
            guard isHTTP, Self.safeMethods.contains(text) else {
                throw Malformed("method must be GET, HEAD or OPTIONS, and is only for http")
            }
            method = text
        case "initial":
            guard ["passing", "critical"].contains(text) else {
                throw Malformed(
                    "initial must be passing or critical, got \(Malformed.quote(value))")
            }
            startsCritical = text == "critical"
        default:
            throw Malformed(
                "\(Malformed.quote(option)) is no option; there are interval, timeout, failures, "
                    + "successes, verify, method and initial")
        }
    }
}

/// Reads URLs that were written for other programs: a check of Consul's, or a redirect.
extension Check {
    /// Leaves out user and password, escapes what a path may not have, and takes the addresses
    /// of a program's own machine for the caller's.
    package init(foreignURL text: [UInt8]) throws(Malformed) {
        // The text may have a password, so no message quotes it.
        guard let url = URLParts(text), let kind = Self.kind(of: url) else {
            throw Malformed("the scheme or the port is wrong, or missing")
        }
        let written = url.host.isEmpty ? "localhost" : try Self.host(url.host)
        let isAlias = Self.callerAliases.contains(written)
        self.init(kind: kind, host: isAlias ? "localhost" : written, port: url.port)
        alias = isAlias ? written : nil
        if kind == .tcp, url.path.count > 1 { throw Malformed("a tcp check has no path") }
        if kind == .tcp { return }
        let slash = url.path.first == UInt8(ascii: "/") ? "" : "/"
        path = slash + Percent.encoded(url.path) { !(0x21..<0x7F).contains($0) }
    }
}
