internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// Decides which callers may act as nodes of the cluster. The writes of a node are trusted: they
/// set versions and go on to all other nodes, and those to `infra.discovery` decide which addresses
/// clients and nodes call.
///
/// A node shows a cluster token. bilibili nodes cannot, so `cluster.allow` admits their addresses.
/// If neither is configured, the seeds and callers on loopback may replicate.
struct PeerGuard: Sendable {
    /// The header that carries the token.
    static let header: StaticString = "Discovery-Token"
    private static let bearer = Array("Bearer ".utf8)

    /// The node accepts all, and sends the first.
    private let tokens: [[UInt8]]
    private let settings: NodeAdmission
    let known: KnownPeers

    init(_ settings: NodeAdmission, tokens: [String], known: KnownPeers) {
        (self.settings, self.known) = (settings, known)
        self.tokens = tokens.map { Array($0.utf8) }
    }

    /// Throws if the file of the tokens cannot be read or has a mistake.
    static func read(_ settings: NodeAdmission, known: KnownPeers = KnownPeers())
        throws(ConfigurationProblems) -> FileReading<PeerGuard>
    {
        try FileReading([settings.tokenFile]) { inEffect throws(ConfigurationProblems) in
            let new = PeerGuard(settings, tokens: try settings.readTokens(), known: known)
            guard let last = new.tokens.last,
                inEffect?.tokens.contains(where: { $0 != last && $0.starts(with: last) }) == true
            else { return new }
            let reason = "its last token looks cut off"
            throw ConfigurationProblems(all: [.unreadable(path: settings.tokenFile, reason: reason)]
            )
        }
    }

    var hasToken: Bool { !tokens.isEmpty }
    var admitsAddresses: Bool { !settings.allow.isEmpty }
    var admitsSeeds: Bool { settings.admitsSeeds }
    /// Whether a caller on loopback is an operator.
    var trustsLoopback: Bool { settings.trustsLoopback }

    // MARK: Callers

    func isClusterToken(_ given: Span<UInt8>) -> Bool {
        tokens.contains { Token.isSame($0, given) }
    }

    /// Whether a caller with this address, an IP literal, and this token has all rights of a node.
    func admits(remote: String, token given: Span<UInt8>?) -> Bool {
        if let given, isClusterToken(given) || isProof(given) { return true }
        guard !settings.allow.isEmpty, let address = IPAddress(remote) else { return false }
        return isAllowed(address)
    }

    private func isAllowed(_ address: IPAddress) -> Bool {
        settings.allow.contains { $0.contains(address) }
    }

    private func isSeedOrLoopback(_ address: IPAddress) -> Bool {
        address.isLoopback || known.isSeed(address)
    }

    /// Whether the sender has shown that it is a node; see `Caller.isNode`.
    func knows(_ request: borrowing Request) -> Bool {
        if settings.admitsSeeds { return false }
        let remote = settings.allow.isEmpty ? "" : request.remoteAddress
        if request.withHeader(Self.header, { admits(remote: remote, token: $0) }) { return true }
        return request.withHeader("Authorization") { value in
            guard let value, value.count > Self.bearer.count,
                Self.bearer.indices.allSatisfy({ value[$0] == Self.bearer[$0] })
            else { return false }
            return isClusterToken(value.extracting(Self.bearer.count...))
        }
    }

    /// Any client may stand behind a proxy, so a proxy's request is never a seed's.
    func mayReplicate(_ caller: Caller) -> Bool {
        if caller.isNode { return true }
        guard settings.admitsSeeds, !caller.isProxied, let address = IPAddress(caller.address)
        else { return false }
        return isSeedOrLoopback(address)
    }

    /// Whether a seed's name may have got the caller's address since the last look-up.
    func mayBeNewSeed(_ caller: @autoclosure () -> Caller) -> Bool {
        settings.admitsSeeds && known.hasSeedNames && !mayReplicate(caller())
    }

    /// Why the caller is no node, and the remedy.
    func objection(to caller: Caller) -> String {
        guard settings.admitsSeeds else {
            return "\(caller.address) has neither this node's cluster.token in the header "
                + "Discovery-Token nor an address in its cluster.allow"
        }
        let remedy = "give all nodes the same cluster.token"
        return caller.isProxied
            ? "\(caller.address) calls through a proxy: \(remedy)"
            : "\(caller.address) is no seed of this node: add it to the seeds, or \(remedy)"
    }

    /// The ways to be an operator, for the end of a refusal.
    var operatorAdvice: String {
        "the token of a principal with operator = true or the cluster.token in the header "
            + "Discovery-Token, which the commands take from the variable DISCOVERY_TOKEN. Or ask "
            + (trustsLoopback ? "a node at 127.0.0.1 on its own machine, or " : "a node ")
            + "from an address in its cluster.allow"
    }

    // MARK: Calls

    /// Whether to call a peer at these IP addresses that is no seed. The responses of a peer are
    /// merged, so a node calls none that it refuses. An address alone shows nothing, because the
    /// peer may call from another address, or with a token.
    func mayCall(_ hosts: [String], refused: @autoclosure () -> Set<String>) -> Bool {
        let addresses = hosts.compactMap(IPAddress.init)
        if hasToken || addresses.contains(where: admitsSeeds ? isSeedOrLoopback : isAllowed) {
            return true
        }
        return !refused().compactMap(IPAddress.init).contains(where: addresses.contains)
    }

    /// Remembers the cluster token that a node's request shows.
    func noteToken(of request: borrowing Request) {
        guard hasToken, let token = Token.sent(with: request), isClusterToken(token.span),
            let address = IPAddress(request.remoteAddress)
        else { return }
        known.note(token, from: address)
    }

    /// What to send in `header` to a peer at these IP addresses; nil: nothing.
    ///
    /// A peer that is no seed may be a node that the operator wants to lock out, so it learns no
    /// token from this node. It gets back the token that it has shown, or else a proof.
    func credential(for peer: ServerAddress, at hosts: [String], isSeed: Bool) -> String? {
        guard let first = tokens.first else { return nil }
        let shown = hosts.lazy.compactMap(IPAddress.init).compactMap(known.token).first
        let accepted = shown.flatMap { tokens.contains($0) ? $0 : nil }
        let credential = isSeed ? first : accepted ?? Self.proof(of: first, for: peer.description)
        return String(decoding: credential, as: UTF8.self)
    }

    /// Shows that the sender has the token, and is worth nothing at any other node.
    private static func proof(of token: [UInt8], for address: String) -> [UInt8] {
        Array(TokenDigest(of: token + Array(" \(address)".utf8)).description.utf8)
    }

    private static let proofByteCount = proof(of: [], for: "").count

    private func isProof(_ given: Span<UInt8>) -> Bool {
        guard given.count == Self.proofByteCount else { return false }
        let address = known.ownAddress
        return tokens.contains { Token.isSame(Self.proof(of: $0, for: address), given) }
    }
}
