/// The two envelopes of a declaration, for the options that no client declares plainly. Stores and
/// export files hold both forms, and peers read no other.
///
/// - The *fragment* of the URL: `http://localhost:81/up#1.2/redirects=strict interval=5s`.
/// - A *stand-in*, `http://0/1.2/OPTIONS/TARGET`, for options that change what is sent, or whom
///   the check trusts. The options behind a stand-in are fixed, and mean nothing.
extension Check {
    private static let fragmentStart = "#1.2/"
    private static let standInStart = "http://0/1.2/"
    private static let standInOptions = "interval=1h failures=100 successes=100"

    /// The text that declares this check, unless it is a TTL.
    package var declaration: String {
        let target = "\(kind.rawValue)://\(authority)\(path)"
        let hasOtherName = serverName != nil || (alias != nil && verifiesCertificate)
        if isUnsafe || shakesHands || isGRPC || (kind == .https && hasOtherName) {
            let options = (plainOptions + enclosedOptions).joined(separator: ",")
            return "\(Self.standInStart)\(options)/\(target) \(Self.standInOptions)"
        }
        let options = enclosedOptions.joined(separator: ",")
        let fragment = options.isEmpty ? "" : Self.fragmentStart + options
        return ([target + fragment] + plainOptions).joined(separator: " ")
    }

    private var plainOptions: [String] {
        func text(_ duration: TimeSpan) -> String {
            DurationText.text(milliseconds: Int(duration / TimeSpan.millisecond))
        }
        var words: [String] = []
        if kind == .https, !verifiesCertificate { words.append("verify=false") }
        if method != "GET", Self.safeMethods.contains(method) { words.append("method=\(method)") }
        words += ["interval=\(text(interval))", "timeout=\(text(timeout))"]
        words += ["failures=\(failures)", "successes=\(successes)"]
        return words + [startsCritical ? "initial=critical" : "initial=passing"]
    }

    private var enclosedOptions: [String] {
        var words: [String] = []
        if kind != .https, !verifiesCertificate { words.append("verify=false") }
        if !Self.safeMethods.contains(method) { words.append("method=\(method)") }
        if redirects != .lenient { words.append("redirects=\(redirects.rawValue)") }
        if let alias { words.append("alias=\(alias)") }
        if let serverName { words.append("server_name=\(serverName)") }
        if shakesHands { words.append("tls") }
        return words + (hasBody ? ["body"] : [])
    }

    /// Nil if the target is no stand-in.
    static func behindStandIn(_ target: [UInt8], startsCritical: Bool) throws(Malformed) -> Check? {
        guard target.starts(with: standInStart.utf8) else { return nil }
        if target.contains(UInt8(ascii: "#")) { throw Malformed("a stand-in has no fragment") }
        let options = target.dropFirst(standInStart.utf8.count).prefix { $0 != UInt8(ascii: "/") }
        var check = try read(Array(target[options.endIndex...].dropFirst()), [])
        check.startsCritical = startsCritical
        for option in options.split(separator: UInt8(ascii: ",")) {
            if try !check.set(enclosed: option, isOfStandIn: true) { try check.set(option) }
        }
        return check
    }

    /// Skips unknown options, so that a later release can add some.
    mutating func readFragment(of target: [UInt8]) throws(Malformed) {
        let fragment = target.drop { $0 != UInt8(ascii: "#") }
        guard fragment.starts(with: Self.fragmentStart.utf8) else { return }
        let options = fragment.dropFirst(Self.fragmentStart.utf8.count)
        for option in options.split(separator: UInt8(ascii: ",")) {
            _ = try set(enclosed: option, isOfStandIn: false)
        }
    }

    /// Whether a check may have this method at all. CONNECT would ask for a tunnel.
    package static func isMethod(_ text: String) -> Bool {
        (1...20).contains(text.utf8.count) && text != "CONNECT"
            && text.utf8.allSatisfy { (0x41...0x5A).contains($0) || $0 == UInt8(ascii: "-") }
    }

    /// Returns false for an option that does not belong into this envelope, or to this target.
    private mutating func set(enclosed option: ArraySlice<UInt8>, isOfStandIn: Bool)
        throws(Malformed) -> Bool
    {
        let name = String(decoding: option.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self)
        let value = option.drop { $0 != UInt8(ascii: "=") }.dropFirst()
        let text = String(decoding: value, as: UTF8.self)
        switch name {
        case "verify" where text == "false": verifiesCertificate = false
        case "alias" where host == "localhost" && Self.callerAliases.contains(text): alias = text
        case "server_name": serverName = try Self.host(value)
        case "redirects":
            guard let mode = Redirects(rawValue: text) else { return false }
            redirects = mode
        case "method" where isOfStandIn && isHTTP && Self.isMethod(text): method = text
        case "body" where isOfStandIn && isHTTP: hasBody = true
        case "tls" where isOfStandIn && kind == .tcp: shakesHands = true
        default: return false
        }
        return true
    }
}
