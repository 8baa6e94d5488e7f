import DiscoveryCore
import DiscoveryHTTP
import DiscoveryPlatform
import TestSupport
import Testing

@testable import DiscoveryServer

@Suite struct `Guarding what only nodes may send` {
    private func guarding(token: String = "", allow: [String] = []) throws -> PeerGuard {
        var settings = NodeAdmission()
        settings.token = token
        settings.allow = try allow.map { try #require(AddressRange($0)) }
        return try PeerGuard.read(settings).value
    }

    private func admits(_ peers: PeerGuard, _ remote: String, _ token: String? = nil) -> Bool {
        guard let token else { return peers.admits(remote: remote, token: nil) }
        return peers.admits(remote: remote, token: token.utf8.span)
    }

    private func guarding(file text: String) throws -> PeerGuard {
        let folder = try TemporaryFolder()
        try folder.write("tokens", text)
        var settings = NodeAdmission()
        settings.tokenFile = folder.path(of: "tokens")
        return try withExtendedLifetime(folder) { try PeerGuard.read(settings).value }
    }

    @Test(arguments: [
        ("10.0.0.1", true), ("::ffff:10.0.0.1", true), ("10.0.0.7", true), ("127.0.0.9", true),
        ("::1", true), ("10.0.0.2", false), ("", false),
    ])
    func `without token and addresses only seeds and loopback replicate`(
        _ row: (remote: String, isAdmitted: Bool)
    ) throws {
        let seeds = ["10.0.0.1", "seeds"].map { ServerAddress(host: $0, port: 7171) }
        let all = [try guarding(), try guarding(token: "secret"), try guarding(allow: ["1.1.1.1"])]
        for peers in all { peers.known.setSeeds(seeds) { _ in ["10.0.0.7"] } }
        var caller = Caller(source: .local(1), address: row.remote)
        #expect(all.map { $0.mayReplicate(caller) } == [row.isAdmitted, false, false])
        #expect(!admits(all[0], row.remote, ""))
        let calls = all.map { $0.mayCall([row.remote], refused: [row.remote]) }
        #expect(calls == [row.isAdmitted, true, false] || row.remote.isEmpty)
        #expect(all.allSatisfy { $0.mayCall([row.remote], refused: ["10.9.9.9"]) })
        caller.isProxied = true
        #expect(!all[0].mayReplicate(caller))
    }

    @Test func `a file's tokens all admit, and only a seed is sent the first`() throws {
        let (new, old) = ("new-0123456789abcdef", "old-0123456789abcdef")
        let peers = try guarding(file: "\u{FEFF}# in use\r\n \(new) \r\n\r\n\(old)")
        #expect(admits(peers, "", new) && admits(peers, "", old))
        let peer = ServerAddress(host: "10.0.0.1", port: 7171)
        #expect(peers.credential(for: peer, at: [peer.host], isSeed: true) == new)

        let proof = try #require(peers.credential(for: peer, at: [peer.host], isSeed: false))
        peers.known.ownAddress = "10.0.0.2:7171"
        #expect(!proof.contains(new) && !admits(peers, "", proof))
        peers.known.ownAddress = peer.description
        #expect(admits(peers, "", proof))

        peers.known.note(Array(old.utf8), from: try #require(IPAddress(peer.host)))
        #expect(peers.credential(for: peer, at: [peer.host], isSeed: false) == old)
    }

    @Test(arguments: ["", "# none\n", "secret", "0123456789abcdef secret\n"])
    func `a file without sound tokens is refused, and not quoted`(text: String) {
        let error = #expect(throws: ConfigurationProblems.self) { try guarding(file: text) }
        #expect(error?.description.contains("secret") == false)
    }

    @Test func `the right token admits from everywhere, a wrong one from nowhere`() throws {
        let peers = try guarding(token: "0123456789abcdef")
        #expect(admits(peers, "192.0.2.1", "0123456789abcdef"))
        #expect(admits(peers, "", "0123456789abcdef"))
        for wrong in [
            nil, "", "0", "0123456789abcde", "0123456789abcdeF", "1123456789abcdef",
            "0123456789abcdef0", " 0123456789abcdef",
        ] {
            #expect(!admits(peers, "127.0.0.1", wrong))
        }
    }

    @Test(arguments: [
        ("10.0.0.1", true), ("10.0.0.2", false), ("::ffff:10.0.0.1", true),
        ("10.1.0.0", true), ("10.1.255.255", true), ("10.2.0.0", false), ("10.0.255.255", false),
        ("::ffff:10.1.2.3", true), ("::ffff:10.2.2.3", false), ("::10.1.2.3", false),
        ("2001:db8::", true), ("2001:db8:ffff:ffff:ffff:ffff:ffff:ffff", true),
        ("2001:db9::", false), ("fe80::1%eth0", true), ("fe80::2%eth0", false),
        ("", false), ("localhost", false), ("10.0.0.1:80", false),
    ])
    func `an address in the list is admitted`(_ row: (remote: String, isAdmitted: Bool)) throws {
        let allow = ["10.0.0.1", "10.1.0.0/16", "2001:db8::/32", "fe80::1"]
        let closed = try guarding(allow: allow)
        #expect(admits(closed, row.remote) == row.isAdmitted)
        #expect(admits(closed, row.remote, "") == row.isAdmitted)
        let both = try guarding(token: "secret", allow: allow)
        #expect(admits(both, row.remote, "wrong!") == row.isAdmitted)
        #expect(admits(both, row.remote, "secret"))
    }
}
