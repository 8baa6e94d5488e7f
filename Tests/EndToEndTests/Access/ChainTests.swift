import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Certificates as real CAs issue them.
    @Suite(.serialized) struct ChainTests {
        private let files: Authority

        init() throws {
            files = try Authority()
            try files.issue("middle", by: "root", isIssuer: true, hours: (-1, 10))
            try files.issue("node", by: "middle")
            try files.install("node", "middle")
        }

        @Test(arguments: ["not valid yet", "issuer in the certificate's chain", "passphrase"])
        func `an unusable certificate replaces no working one`(cause: String) throws {
            let node = try NodeProcess(files.settings)
            switch cause {
            case "not valid yet":
                try files.issue("early", by: "middle", hours: (1, 48))
                try files.install("early", "middle")
            case "passphrase":
                try files.openssl("pkey -in node.key -aes256 -passout pass:abcd -out key")
            default:
                try files.issue("old", by: "root", isIssuer: true, hours: (-48, -1))
                try files.issue("orphan", by: "old")
                try files.install("orphan", "old")
            }
            #expect(eventually { node.child.errors.text.contains(cause) })
            #expect(try files.errors(of: node, trusting: "root") == "")
            #expect(try node.metric("discovery_certificate_problem") == 1)
        }

        @Test func `the metric has the first end in the chain`() throws {
            let end = try NodeProcess(files.settings).metric(
                "discovery_certificate_expires_seconds")
            #expect(abs(end - time(nil) - 10 * 3_600) < 600)
        }

        @Test func `an intermediate may be the CA, and both sides explain a refusal`() throws {
            for name in ["good", "revoked"] { try files.issue(name, by: "middle") }
            try files.issue("cousin", by: "root")
            try files.sign(as: "middle", "-revoke revoked")
            try files.sign(as: "middle", "-gencrl -crlsec 1 -out crl")
            try files.join(["middle", "crl"], as: "clients")
            let node = try NodeProcess(
                files.settings + "client_ca = \"\(files["clients"])\"\nclients = \"require\"")
            let refusals = [
                ("revoked", "which is revoked", "certificate revoked"),
                ("cousin", "does not trust the issuer", "unable to get local issuer"),
                (nil, "requires a client certificate", "shows no certificate"),
            ]
            for (own, said, logged) in refusals {
                let errors = try files.errors(of: node, trusting: "middle", showing: own)
                #expect(errors.contains(said), "\(errors)")
                #expect(eventually { node.child.errors.text.contains(logged) })
            }
            #expect(try files.errors(of: node, trusting: "middle", showing: "good") == "")
        }

        @Test func `a CRL that is out of date still revokes, and locks nobody else out`() throws {
            for name in ["good", "revoked"] { try files.issue(name, by: "root") }
            try files.sign(as: "root", "-revoke revoked")
            try files.sign(
                as: "root",
                "-gencrl -crl_lastupdate 200101000000Z -crl_nextupdate 200102000000Z -out crl")
            try files.join(["root", "crl"], as: "clients")
            let node = try NodeProcess(files.settings + "client_ca = \"\(files["clients"])\"")
            #expect(try files.errors(of: node, trusting: "root", showing: "good") == "")
            #expect(
                try files.errors(of: node, trusting: "root", showing: "revoked").contains("revoked")
            )
        }

        @Test(arguments: [false, true])
        func `the root's CRL decides on an intermediate that is in the file too`(isRevoked: Bool)
            throws
        {
            try files.issue("client", by: "middle")
            if isRevoked { try files.sign(as: "root", "-revoke middle") }
            try files.sign(as: "root", "-gencrl -crldays 1 -out crl")
            try files.join(["root", "middle", "crl"], as: "clients")
            let node = try NodeProcess(files.settings + "client_ca = \"\(files["clients"])\"")
            let errors = try files.errors(of: node, trusting: "root", showing: "client")
            #expect(isRevoked ? errors.contains("revoked") : errors.isEmpty, "\(errors)")
        }

        @Test(arguments: [1, 5, 8]) func `a greeting may begin with a few bytes`(count: Int) throws
        {
            let node = try NodeProcess(files.settings)
            let (listener, port) = try LoopbackSocket.listen()
            defer { close(listener) }
            let author = TestSocket()
            try #require(author.connect(port: port) == 0)
            author.greet()
            let greeting = try #require(
                TestSocket(accepted: LoopbackSocket.accept(listener)).receiveSome())
            let client = TestSocket()
            try #require(client.connect(port: node.securePort ?? 0) == 0)
            client.send(Array(greeting[..<count]))
            let turns = try node.metric("discovery_loop_turns_total")
            #expect(!client.isReadable(within: 200))
            #expect(try node.metric("discovery_loop_turns_total") < turns + 50, "the loop spins")
            client.send(Array(greeting[count...]))
            #expect(client.receiveSome()?.first == 0x16)
        }
    }
}
