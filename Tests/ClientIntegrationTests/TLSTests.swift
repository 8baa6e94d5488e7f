#if Integrations
import AsyncHTTPClient
import DiscoveryClient
import Foundation
import NIOCore
import NIOHTTP1
import NIOSSL
import TestSupport
import Testing

@testable import ProcessSupport

extension ClientIntegrationTests {
    /// A node with an address for TLS.
    @Suite(.serialized) struct TLSTests {
        private let certificate: TestCertificate

        init() throws { certificate = try TestCertificate("first") }

        private func makeHTTPClient() -> AsyncHTTPClient.HTTPClient {
            var tls = TLSConfiguration.makeClientConfiguration()
            tls.trustRoots = .file(certificate.chain)
            return AsyncHTTPClient.HTTPClient(configuration: .init(tlsConfiguration: tls))
        }

        @Test func `the Swift library registers and polls over TLS, and learns the other nodes`()
            async throws
        {
            let node = try NodeProcess(certificate.settings)
            let port = try #require(node.securePort)
            var configuration = ClientConfiguration(
                nodes: ["127.0.0.1:\(port)"], env: NodeProcess.env, zone: NodeProcess.zone,
                hostname: "me")
            configuration.usesTLS = true
            configuration.gracePeriod = .zero
            configuration.registrations = [
                Registration(appID: "demo.app", addresses: ["http://127.0.0.1:80"])
            ]
            let http = makeHTTPClient()
            let client = try RegistryClient(configuration, httpClient: http)
            let running = Task { await client.run() }
            let picker = await client.picker(for: "demo.app")
            let end = ContinuousClock.now + .seconds(10)
            while picker.pick() == nil, ContinuousClock.now < end {
                try await Task.sleep(for: .milliseconds(10))
            }
            #expect(picker.pick()?.url == "http://127.0.0.1:80")
            running.cancel()
            await running.value
            try await http.shutdown()
            let infra = try node.get("/discovery/fetch?env=dev&appid=infra.discovery&status=1")
            #expect(infra.text.contains("\"https://127.0.0.1:\(port)\""), "\(infra.text)")
            #expect(try node.hostnames() == [], "it has left at the end")
        }

        @Test func `a new certificate is used at once, and a wrong one is not`() async throws {
            let node = try NodeProcess(certificate.settings)
            let port = try #require(node.securePort)
            let url = "https://127.0.0.1:\(port)/discovery/nodes"
            /// Whether a client that trusts only the present certificate is answered.
            func isTrusted() async throws -> Bool {
                let http = makeHTTPClient()
                let answer = await Task { try await http.get(url: url).get().status }.result
                try await http.shutdown()
                if case .success(.ok) = answer { return true }
                return false
            }
            #expect(try await isTrusted())
            let ends = try node.metric("discovery_certificate_expires_seconds")
            #expect(ends > Int(Date().timeIntervalSince1970))
            try SelfSigned.make(chain: certificate.chain, key: certificate.key, name: "second")
            let end = ContinuousClock.now + .seconds(10)
            while try await !isTrusted(), ContinuousClock.now < end {}
            #expect(try await isTrusted())
            try certificate.folder.write("key", "no key")
            #expect(try eventually { try node.metric("discovery_certificate_problem") == 1 })
            #expect(try await isTrusted())
        }
    }
}
#endif
