import DiscoveryCore
import DiscoveryPlatform
import Testing

@testable import DiscoveryServer

/// Whom a node may call. Nothing here connects.
@Suite struct ProbePolicyTests {
    private func permits(_ address: String, from source: String, allow: [String] = []) throws
        -> Bool
    {
        let policy = ProbePolicy(
            allow: try allow.map { try #require(AddressRange($0)) },
            ownAddresses: [try #require(IPAddress("192.0.2.1"))], ownPorts: [7171, 7172])
        let client = try #require(IPAddress(source))
        return policy.permission(toProbe: Array(address.utf8)).covers(client.halves)
    }

    @Test(arguments: [
        ("grpc://192.0.2.7:9000", "192.0.2.7 9000"), ("192.0.2.7:9000", "192.0.2.7 9000"),
        ("http://192.0.2.7", "192.0.2.7 80"), ("HTTPS://192.0.2.7/a:1?b@c", "192.0.2.7 443"),
        ("grpc://192.0.2.7:9000?isSecure=false", "192.0.2.7 9000"),
        ("http://192.0.2.9:1@192.0.2.7:2", "192.0.2.7 2"),
        ("http://[2001:db8::7]", "2001:db8::7 80"),
        ("tcp://[::ffff:192.0.2.7]:5", "192.0.2.7 5"),
    ])
    func `host and port are found in an address`(address: String, expected: String) {
        #expect(ProbeTarget(Array(address.utf8)).map { "\($0.host) \($0.port)" } == expected)
    }

    @Test(arguments: [
        "", "://", "grpc://192.0.2.7", "http://localhost:80", "http://host.example:80",
        "http://192.0.2.7:0", "http://192.0.2.7:65536", "http://127.1:80", "http://2130706433:80",
        "http://[fe80::1%eth0]:80", "unix:///run/a.sock", "http://[::1", "http://[::1]80",
        "http://192.0.2.7:", "http://192.0.2.7:+80", "http://::1:80", "http://192.0.2.7\0:80",
    ])
    func `names and other forms are no targets`(address: String) {
        #expect(ProbeTarget(Array(address.utf8)) == nil)
    }

    @Test func `only the client's own address and the allowed networks are called`() throws {
        #expect(try permits("http://192.0.2.7:80", from: "192.0.2.7"))
        #expect(try permits("http://192.0.2.7:80", from: "::ffff:192.0.2.7"))
        #expect(try !permits("http://192.0.2.8:80", from: "192.0.2.7"))
        #expect(try !permits("http://127.0.0.1:80", from: "192.0.2.7"))
        #expect(try permits("http://[2001:db8::7]:80", from: "2001:db8::7"))
        #expect(try !permits("http://[2001:db8::8]:80", from: "2001:db8::7"))
        #expect(try permits("http://192.0.2.8:80", from: "198.51.100.1", allow: ["192.0.2.0/24"]))
        #expect(try !permits("http://192.0.3.8:80", from: "198.51.100.1", allow: ["192.0.2.0/24"]))
    }

    @Test(arguments: [
        "192.0.2.1:7171", "127.0.0.5:7172", "[::1]:7171", "0.0.0.0:80", ":80", "[::]:80",
    ])
    func `the node never calls itself`(address: String) throws {
        #expect(try !permits(address, from: "192.0.2.1", allow: ["0.0.0.0/0", "::/0"]))
    }

    /// `source`: an IPv4 address; empty if it is not known.
    @Test(
        arguments: [
            ("http://192.0.2.7/", [192, 0, 2, 7], "", nil),
            ("http://localhost/", [192, 0, 2, 7], "", nil),
            ("http://name.example/", [192, 0, 2, 7], "", nil),
            ("http://192.0.2.8/", [192, 0, 2, 7], "", "checks.allow must have 192.0.2.8"),
            ("http://192.0.2.8/", [192, 0, 2, 7], "", "httpServer.trusted_proxies"),
            ("tcp://192.0.2.7:1", [], "", "checks.allow must have 192.0.2.7"),
            ("http://192.0.2.8/", [], "192.0.2.0/24", nil),
            ("tcp://127.0.0.1:1", [127, 0, 0, 1], "", nil),
            ("http://127.0.0.1/", [127, 0, 0, 1], "", "loopback or link-local"),
            ("http://localhost/", [127, 0, 0, 1], "", "loopback or link-local"),
            ("https://[::ffff:127.0.0.1]/", [127, 0, 0, 1], "", "loopback or link-local"),
            ("http://169.254.7.7/", [169, 254, 7, 7], "", "loopback or link-local"),
            ("http://[fe80::7]/", [192, 0, 2, 7], "", "loopback or link-local"),
            ("http://127.0.0.1/", [127, 0, 0, 1], "127.0.0.0/8", nil),
            ("http://127.0.0.9:7172/", [127, 0, 0, 1], "127.0.0.0/8", "the node's own"),
            ("tcp://192.0.2.1:7171", [192, 0, 2, 1], "", "the node's own"),
            ("http://0.0.0.0/", [192, 0, 2, 7], "0.0.0.0/0", "not the address of a host"),
        ] as [(String, [UInt8], String, String?)])
    func `a check that is not allowed is told why`(
        text: String, source: [UInt8], allow: String, expected: String?
    ) throws {
        let policy = ProbePolicy(
            allow: [AddressRange(allow)].compactMap(\.self),
            ownAddresses: [try #require(IPAddress("192.0.2.1"))], ownPorts: [7171, 7172])
        let entry = InstanceContent.Entry(
            key: Array("discovery.check".utf8), value: Array(text.utf8))
        let check = try #require(Declarations(metadata: [entry], addresses: []).checks.first)
        let mapped = source.isEmpty ? [] : [UInt8](repeating: 0, count: 10) + [255, 255] + source
        let objection = policy.objection(to: check, source: mapped)
        #expect(expected.map { objection?.contains($0) == true } ?? (objection == nil))
    }

    @Test(
        arguments: [
            ("192.0.2.7", "192.0.2.0/24", false, "checks.unsafe_methods"),
            ("name.example", "", false, "checks.unsafe_methods"),
            ("127.0.0.1", "", true, "checks.allow must have 192.0.2.7"),
            ("127.0.0.1", "192.0.2.0/24", true, nil),
        ] as [(String, String, Bool, String?)], [false, true])
    func `a POST or a body needs the setting and an allowed network`(
        row: (host: String, allow: String, isOn: Bool, cause: String?), hasBody: Bool
    ) throws {
        let policy = ProbePolicy(
            allow: [AddressRange(row.allow)].compactMap(\.self), ownAddresses: [], ownPorts: [],
            allowsUnsafeMethods: row.isOn)
        var check = try Check(foreignURL: Array("http://\(row.host)/".utf8))
        (check.method, check.hasBody) = (hasBody ? "GET" : "POST", hasBody)
        let source = [UInt8](repeating: 0, count: 10) + [255, 255, 192, 0, 2, 7]
        let objection = policy.objection(to: check, source: source)
        #expect(row.cause.map { objection?.contains($0) == true } ?? (objection == nil))
    }

    @Test func `another machine may use the node's port numbers`() throws {
        #expect(try permits("192.0.2.7:7171", from: "192.0.2.7"))
    }
}
