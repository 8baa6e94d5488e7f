import TestSupport
import Testing

@testable import ProcessSupport

extension TestCertificate {
    /// Replaces one file after the other. PEM allows a comment in front.
    fileprivate func overwrite(with other: TestCertificate, comment: String = "") throws {
        for name in ["chain", "key"] {
            try folder.write(name, "\(comment)\n\(other.folder.text(name))")
        }
    }

    /// The lines of `[tls]` that admit only clients of this CA.
    fileprivate var required: String { "client_ca = \"\(chain)\"\nclients = \"require\"\n" }
}

extension EndToEndTests.UnderLoad {
    @Suite struct CertificateSpeedTests {
        @Test func `a new certificate and a new CA are taken within a second`() throws {
            let (own, authority) = (try TestCertificate("own"), try TestCertificate("clients"))
            let (former, next) = (try TestCertificate("former"), try TestCertificate("next"))
            try authority.overwrite(with: former)
            let node = try NodeProcess(own.settings + authority.required)
            #expect(node.answers(trusting: own, showing: former))
            try own.overwrite(with: next)
            try authority.overwrite(with: next)
            #expect(eventually(within: 1) { node.answers(trusting: own, showing: authority) })
            #expect(!node.answers(trusting: own, showing: former))
        }
    }
}

extension SideBySideTests {
    /// The certificates of nodes and of their clients.
    @Suite(.serialized) struct CertificateTests {
        private let own: TestCertificate

        init() throws { own = try TestCertificate("node") }

        @Test func `certificates that change every 100 ms are taken, and no request fails`() throws
        {
            let others = try (0..<4).map { try TestCertificate("other\($0)") }
            try own.folder.write("all", ([own] + others).map { $0.folder.text("chain") }.joined())
            let all = own.folder.path(of: "all")
            let node = try NodeProcess(own.settings, loops: 2)
            let register = HTTPRequest.post("/discovery/register", Form.register("a"))
            var kept = try node.connect(trusting: all)
            var round = 0
            while node.child.errors.text.ranges(of: "read again and in effect").count < 3 {
                round += 1
                try #require(round < 100, "the node takes no certificate")
                try own.overwrite(with: others[round % others.count], comment: "round \(round)")
                let end = ContinuousClock.now + .milliseconds(100)
                while ContinuousClock.now < end {
                    #expect(try node.connect(trusting: all).exchange(register).code == 0)
                    let reply = try kept.exchange(register)
                    #expect(try reply.code == 0)
                    if reply.header("Connection") == "close" {
                        kept = try node.connect(trusting: all)
                    }
                }
            }
        }

        /// Whether the program `openssl` succeeds with these arguments.
        private func openssl(_ words: String...) throws -> Bool {
            try ChildProcess("/usr/bin/openssl", words).waitForEnd(within: 20) == .exited(0)
        }

        @Test func `an expired certificate replaces no good one, and stops no start`() throws {
            let good = try TestCertificate("good")
            try own.overwrite(with: good)
            let node = try NodeProcess(own.settings)
            #expect(
                try openssl(
                    "x509", "-in", good.chain, "-key", good.key, "-days", "-1", "-out", own.chain))
            #expect(eventually { node.child.errors.text.contains("the certificate has expired") })
            #expect(try node.metric("discovery_certificate_problem") == 1)
            #expect(node.answers(trusting: good))
            let restarted = try NodeProcess(own.settings)
            #expect(restarted.child.errors.text.contains("the certificate has expired"))
            #expect(try restarted.register("a").code == 0)
        }

        @Test func `TLS 1.2 works only with ECDHE`() throws {
            #expect(
                try openssl(
                    "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=node", "-keyout",
                    own.key, "-out", own.chain))
            let node = try NodeProcess(own.settings)
            func connects(_ ciphers: String) throws -> Bool {
                let address = "127.0.0.1:\(node.securePort ?? 0)"
                return try openssl("s_client", "-connect", address, "-tls1_2", "-cipher", ciphers)
            }
            #expect(try connects("ECDHE"))
            #expect(try !connects("ALL:!ECDHE"))
        }

        /// Nobody listens at the second node's address without TLS.
        @Test func `nodes and commands show certificates, and a foreign one is refused`() throws {
            let (shop, foreign) = (try TestCertificate("shop"), try TestCertificate("shop"))
            try own.folder.write("ca", own.folder.text("chain") + shop.folder.text("chain"))
            try own.folder.write("auth", "[shop]\ncertificates = [\"shop\"]\nwrite = [\"dev/*\"]")
            let port = try ReservedPort()
            let seats = try (1...2).map { number in
                let plain = try ReservedPort()
                return NodeGroup.Seat(
                    name: "node\(number)", zone: "sh001", port: plain,
                    address: "127.0.0.\(number):\(plain.number)")
            }
            let group = try NodeGroup(seats) { seat in
                NodeGroup.settings(
                    of: seat, among: seats, "token = \"0123456789abcdef\"",
                    """
                    [auth]
                    mode = "enforce"
                    file = "\(own.folder.path(of: "auth"))"
                    [tls]
                    listen = "\(seat.address.prefix { $0 != ":" }):\(port.number)"
                    certificate = "\(own.chain)"
                    key = "\(own.key)"
                    peers = true
                    ca = "\(own.chain)"
                    client_ca = "\(own.folder.path(of: "ca"))"
                    clients = "require"
                    """)
            }
            try group.waitUntilMet()
            let first = try group[0]
            #expect(!first.answers(trusting: own))
            #expect(!first.answers(trusting: own, showing: foreign))
            let register = HTTPRequest.post("/discovery/register", Form.register("b"))
            #expect(
                try first.connect(trusting: own.chain, showing: own).exchange(register).code == -403
            )
            #expect(
                try first.connect(trusting: own.chain, showing: shop).exchange(register).code == 0)
            #expect(try eventually { try group[1].hostnames() == ["b"] })
            let cancel = try ChildProcess(
                try ChildProcess.discovery(),
                [
                    "cancel", "demo.app", "b", "--env", "dev", "--zone",
                    "sh001", "--server", "https://127.0.0.2:\(port.number)",
                ],
                environment: [
                    "DISCOVERY_CA": own.chain, "DISCOVERY_CERT": shop.chain,
                    "DISCOVERY_KEY": shop.key,
                ])
            #expect(cancel.waitForEnd(within: 20) == .exited(0), "\(cancel.errors.text)")
            #expect(try eventually { try first.hostnames() == [] })
        }

        @Test func `a command says that its own certificate has expired`() throws {
            let old = own.folder.path(of: "old")
            #expect(
                try openssl("x509", "-in", own.chain, "-key", own.key, "-days", "-1", "-out", old))
            let command = try ChildProcess(
                try ChildProcess.discovery(), ["nodes", "--server", "https://127.0.0.1:1"],
                environment: ["DISCOVERY_CERT": old, "DISCOVERY_KEY": own.key])
            #expect(command.waitForEnd(within: 20) != .exited(0))
            #expect(eventually { command.errors.text.contains("the certificate has expired") })
        }
    }
}
