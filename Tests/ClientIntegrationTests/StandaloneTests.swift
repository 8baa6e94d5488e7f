#if !Integrations
import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension ClientIntegrationTests {
    /// What libcurl takes from its process: trusted CAs, proxies and processor time.
    @Suite(.serialized) struct StandaloneTests {
        private static let unshare = ["/usr/bin/env", "unshare", "--map-root-user", "--mount"]

        private static func canMount() throws -> Bool {
            try ChildProcess(unshare[0], unshare.dropFirst() + ["true"])
                .waitForEnd(within: patienceSeconds) == .exited(0)
        }

        /// Starts the example. libcurl trusts only the system's CAs, so a `certificate` replaces
        /// them in a mount namespace of the example's own.
        private func start(
            _ node: String, trusting certificate: TestCertificate? = nil,
            _ variables: [String: String] = [:]
        ) throws -> ChildProcess {
            var command = [
                try ChildProcess.discovery().replacing(/discovery$/, with: "client-example")
            ]
            if let certificate {
                let script = #"mount --bind "$0" /etc/ssl/certs/ca-certificates.crt && exec "$1""#
                command = Self.unshare + ["sh", "-c", script, certificate.chain] + command
            }
            let identity = [
                "DISCOVERY_NODES": node, "DEPLOY_ENV": NodeProcess.env, "ZONE": NodeProcess.zone,
                "HOSTNAME": "me",
            ]
            return try ChildProcess(
                command[0], Array(command.dropFirst()),
                environment: identity.merging(variables) { $1 })
        }

        /// Expects half a second in which the program takes no processor time.
        private func expectRest(_ program: ChildProcess) throws {
            func ticks() throws -> [Substring] {
                let text = try String(contentsOfFile: "/proc/\(program.id)/stat", encoding: .utf8)
                return Array(text.split(separator: " ")[13...14])
            }
            var last = (ticks: try ticks(), at: ContinuousClock.now)
            let rests = try eventually {
                if try ticks() != last.ticks { last = (try ticks(), .now) }
                return .now - last.at > .milliseconds(500)
            }
            #expect(rests)
        }

        @Test func `a held poll takes no processor time`() throws {
            let node = try NodeProcess()
            let program = try start("127.0.0.1:\(node.port)")
            #expect(try node.holds(1))
            try expectRest(program)
            #expect(program.errors.text.isEmpty)
        }

        @Test func `no child process would inherit a connection`() throws {
            let node = try NodeProcess()
            let program = try start("127.0.0.1:\(node.port)")
            #expect(try node.holds(1))
            try expectRest(program)
            let (files, folder) = (FileManager.default, "/proc/\(program.id)")
            var flags: [Int32] = []
            for number in try files.contentsOfDirectory(atPath: "\(folder)/fd") {
                let target = try files.destinationOfSymbolicLink(atPath: "\(folder)/fd/\(number)")
                guard target.hasPrefix("socket:") else { continue }
                let info = try String(contentsOfFile: "\(folder)/fdinfo/\(number)", encoding: .utf8)
                let octal = try #require(info.firstMatch(of: /flags:\t(\d+)/)).1
                flags.append(try #require(Int32(octal, radix: 8)))
            }
            // The other sockets are inherited or wake libcurl 7, and never have the flag.
            #expect(flags.contains { $0 & O_CLOEXEC != 0 })
            withExtendedLifetime((node, program)) {}
        }

        @Test(.enabled(if: try canMount(), "needs a mount namespace"))
        func `the library registers, polls and deregisters over TLS`() throws {
            let certificate = try TestCertificate("node")
            defer { withExtendedLifetime(certificate) {} }
            let node = try NodeProcess(certificate.settings)
            let port = try #require(node.securePort)
            #expect(try node.register("h", [("appid", "stock")]).code == 0)
            let program = try start("https://127.0.0.1:\(port)", trusting: certificate)
            #expect(try eventually { try node.hostnames("shop") == ["me"] })
            #expect(try node.holds(1))
            try expectRest(program)
            program.send(SIGTERM)
            #expect(program.waitForEnd(within: patienceSeconds) == .exited(0))
            #expect(program.output.text.contains("1 of stock"), "\(program.errors.text)")
            #expect(try node.hostnames("shop") == [])

            let misnamed = try start("https://localhost:\(port)", trusting: certificate)
            #expect(eventually { misnamed.errors.text.contains("subject name") })
            #expect(try node.hostnames("shop") == [])
        }

        @Test func `a certificate of an unknown CA is refused with a warning`() throws {
            let certificate = try TestCertificate("node")
            defer { withExtendedLifetime(certificate) {} }
            let node = try NodeProcess(certificate.settings)
            let program = try start("https://127.0.0.1:\(try #require(node.securePort))")
            #expect(
                eventually { program.errors.text.contains(/WARNING .*registered.*certificate/) })
            #expect(try node.hostnames("shop") == [])
        }

        @Test func `a new certificate is shown at once, and a wrong one is not`() throws {
            let certificate = try TestCertificate("first")
            let node = try NodeProcess(certificate.settings)
            let port = try #require(node.securePort)
            func shows(_ name: String) -> Bool {
                let socket = TestSocket()
                return socket.connect(port: port) == 0 && socket.startTLS()
                    && socket.certificate.contains(name.utf8)
            }
            #expect(shows("first"))
            let ends = try node.metric("discovery_certificate_expires_seconds")
            #expect(ends > Int(Date().timeIntervalSince1970))
            try SelfSigned.make(chain: certificate.chain, key: certificate.key, name: "second")
            #expect(eventually { shows("second") })
            try certificate.folder.write("key", "no key")
            #expect(try eventually { try node.metric("discovery_certificate_problem") == 1 })
            #expect(shows("second"))
        }

        @Test(arguments: ["http_proxy", "all_proxy", "ALL_PROXY"])
        func `a proxy never gets the token`(variable: String) throws {
            let (node, proxy) = (try CheckedService(), try CheckedService(status: 403))
            let program = try start(node.url, [variable: proxy.url, "DISCOVERY_TOKEN": "secret"])
            #expect(
                eventually { node.requests.contains { $0.contains("secret") } },
                "\(program.errors.text)")
            #expect(proxy.requests.isEmpty)
        }
    }
}
#endif
