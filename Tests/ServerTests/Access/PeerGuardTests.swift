import DiscoveryCore
import Testing

@testable import DiscoveryServer

@Suite struct `Guarding what only nodes may send` {
    private func guarding(token: String = "", allow: [String] = []) throws -> PeerGuard {
        PeerGuard(token: token, allow: try allow.map { try #require(AddressRange($0)) })
    }

    private func admits(_ peers: PeerGuard, _ remote: String, _ token: String? = nil) -> Bool {
        guard let token else { return peers.admits(remote: remote, token: nil) }
        return peers.admits(remote: remote, token: token.utf8.span)
    }

    @Test func `without token and addresses everybody is admitted`() throws {
        let peers = try guarding()
        #expect(peers.isOpen)
        #expect(admits(peers, "192.0.2.1"))
        #expect(admits(peers, "", "anything"))
    }

    @Test func `the right token admits from everywhere, a wrong one from nowhere`() throws {
        let peers = try guarding(token: "0123456789abcdef")
        #expect(!peers.isOpen)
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
        #expect(!closed.isOpen)
        #expect(admits(closed, row.remote) == row.isAdmitted)
        #expect(admits(closed, row.remote, "") == row.isAdmitted)
        let both = try guarding(token: "secret", allow: allow)
        #expect(admits(both, row.remote, "wrong!") == row.isAdmitted)
        #expect(admits(both, row.remote, "secret"))
    }
}
