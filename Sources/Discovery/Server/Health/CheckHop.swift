internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// One request of a run: the first, or one that a redirect has asked for.
struct CheckHop {
    /// The declared check, with the target and the method of this request.
    private(set) var check: Check
    /// The client's own headers, and its body. Both may be secret.
    private(set) var headers: [CheckHeader]
    private(set) var body: [UInt8]?
    /// How many redirects have led here.
    private(set) var count = 0

    static let redirectsMax = 5

    /// Why a redirect is not followed. The text continues "answers 302".
    struct DeadEnd: Error { let text: String }

    /// Nil if the check has a body, and that has not reached this node.
    init?(_ check: Check, headers: [CheckHeader]) {
        (self.check, self.headers) = (check, headers)
        guard check.hasBody else { return }
        guard let index = headers.lastIndex(where: { $0.name == CheckHeader.bodyName }) else {
            return nil
        }
        let encoded = Array(self.headers.remove(at: index).value.utf8)
        body = Percent.decoded(encoded.span)
    }

    /// Nil for a TCP check.
    var request: ProbeRequest? {
        if check.isGRPC { return GRPCHealth.request(for: check) }
        guard check.isHTTP else { return nil }
        let usual = [
            ("Host", check.hostHeader), ("User-Agent", "discovery-check"), ("Accept", "*/*"),
        ]
        let names = Set(headers.map { $0.name.lowercased() })
        return ProbeRequest(
            method: check.method, target: check.path,
            headers: usual.filter { !names.contains($0.0.lowercased()) }
                + headers.map { ($0.name, $0.value) },
            body: body ?? (["POST", "PUT", "PATCH"].contains(check.method) ? [] : nil))
    }

    /// Names the target in the text of a failure. The path of a redirect may hold a token.
    var origin: String { String("\(check.kind.rawValue)://\(check.hostHeader)".prefix(60)) }

    /// The result of this request if the node may not or cannot ever send it. Behind a redirect the
    /// service has answered, and a skipped run would keep it critical for good.
    func result(barredBy obstacle: String) -> CheckRun.Result {
        count == 0 ? .skipped(obstacle) : .inconclusive("is not called: \(obstacle)")
    }

    /// The result of the run, if this request is its last.
    func finalResult(from result: CheckRun.Result) -> CheckRun.Result {
        if count == 0 { return result }
        let (way, isLenient) = ("redirects to \(origin)", check.redirects == .lenient)
        return switch result {
        case .connected, .status(200..<300), .status(429), .interrupted: result
        case .status(let code): .failed("\(way), which answers \(code)")
        case .inconclusive(let text): .inconclusive("\(way), which \(text)")
        case .failed(let text) where isLenient, .timedOut(let text) where isLenient:
            .inconclusive("\(way), which \(text)")
        case .failed(let text): .failed("\(way), which \(text)")
        case .timedOut(let text): .timedOut("\(way), which \(text)")
        case .skipped(let obstacle): .skipped("it \(way): \(obstacle)")
        }
    }

    /// The request that a status from 300 to 399 asks for, by the rules of Go's client.
    func following(_ status: Int, to location: [UInt8]?) throws(DeadEnd) -> CheckHop {
        guard [301, 302, 303, 307, 308].contains(status) else { throw DeadEnd(text: "") }
        guard check.redirects != .off else { throw DeadEnd(text: ", and redirects are disabled") }
        guard let location else { throw DeadEnd(text: " without a Location") }
        guard count < Self.redirectsMax else {
            throw DeadEnd(text: " after \(Self.redirectsMax) redirects")
        }
        let (url, hasHost) = resolve(location)
        let target: Check
        do {
            target = try Check(foreignURL: url)
        } catch {
            throw DeadEnd(text: " with a bad Location: \(error.message)")
        }
        guard target.isHTTP else { throw DeadEnd(text: " with a Location that is no HTTP URL") }
        var next = self
        next.count += 1
        (next.check.kind, next.check.port) = (target.kind, target.port)
        next.check.path = Self.withoutDots(target.path)
        if target.writtenHost != check.writtenHost {
            (next.check.host, next.check.alias) = (target.host, target.alias)
        }
        if status < 307 {
            (next.body, next.check.hasBody) = (nil, false)
            if check.method != "HEAD" { next.check.method = "GET" }
        }
        if hasHost { next.headers.removeAll { $0.name.lowercased() == "host" } }
        // Secrets do not come back either, or another host could choose the path that gets them.
        if next.check.host != check.host || (check.usesTLS && !next.check.usesTLS) {
            guard next.body == nil else {
                throw DeadEnd(text: ", but the body may not go to \(next.origin)")
            }
            next.headers = []
        }
        return next
    }

    /// The URL that a reference means here (RFC 3986, 5.2), and whether the reference has a host.
    private func resolve(_ reference: [UInt8]) -> (url: [UInt8], hasHost: Bool) {
        let start = reference.prefix { !"/?#".utf8.contains($0) }
        if start.contains(UInt8(ascii: ":")) { return (reference, true) }
        let scheme = "\(check.kind.rawValue):"
        if reference.starts(with: "//".utf8) { return (Array(scheme.utf8) + reference, true) }
        let path = check.path.prefix { $0 != "?" }
        let base: Substring =
            switch reference.first {
            case UInt8(ascii: "/"): ""
            case UInt8(ascii: "?"): path
            case UInt8(ascii: "#"): check.path[...]
            default: path.lastIndex(of: "/").map { path[...$0] } ?? "/"
            }
        return (Array("\(scheme)//\(check.hostHeader)\(base)".utf8) + reference, false)
    }

    /// Removes the segments `.` and `..` from a path, and keeps its query.
    private static func withoutDots(_ target: String) -> String {
        let path = target.prefix { $0 != "?" }
        let segments = path.dropFirst().split(separator: "/", omittingEmptySubsequences: false)
        var kept: [Substring] = []
        for segment in segments where segment != "." {
            if segment == ".." { _ = kept.popLast() } else { kept.append(segment) }
        }
        if segments.last == "." || segments.last == ".." { kept.append("") }
        return "/" + kept.joined(separator: "/") + target[path.endIndex...]
    }
}
