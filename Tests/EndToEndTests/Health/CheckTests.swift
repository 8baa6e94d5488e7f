import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Declared checks and lifetimes, with real nodes and services.
    @Suite(.serialized) struct CheckTests {
        private let quick = "interval=1s failures=1"

        @Test func `a failure says which address localhost has meant`() throws {
            let (node, closed) = (try NodeProcess(NodeProcess.allowsLoopback), try ReservedPort())
            let check = "tcp://localhost:\(closed.number)"
            #expect(try node.register("a", at: "http://h:1", check: "\(check) \(quick)").code == 0)
            #expect(try eventually { try !node.mark().isEmpty })
            #expect(try node.mark() == "critical: \(check) refuses connections at 127.0.0.1")
            withExtendedLifetime(closed) {}
        }

        @Test func `a service that renews but answers 503 leaves the lists, and comes back`() throws
        {
            let group = try NodeGroup(
                ["sh001", "sh001", "sh002"], more: NodeProcess.allowsLoopback, loops: 2)
            try group.waitUntilMet()
            let service = try CheckedService()
            #expect(
                try group[1].register("a", at: service.url, check: "/health?x=1 \(quick)").code == 0
            )
            #expect(eventually { !service.requests.isEmpty })
            let head = "GET /health?x=1 HTTP/1.1\r\nHost: 127.0.0.1:\(service.port)\r\n"
            #expect(service.requests.first?.hasPrefix(head) == true)
            service.answer(status: 503)
            for node in group.nodes {
                #expect(try eventually { try node.renew("a").code == 0 && node.upHosts == [] })
                #expect(try node.metric("discovery_instances_critical") == 1)
            }
            let failure = "\(service.url)/health answers 503, seen by 127.0.0.1:"
            for words in [["why", "demo.app", "a"], ["fetch", "demo.app", "--status", "all"]] {
                let output = try Command.run(words + ["--env", "dev"], try group[2]).output
                #expect(output.contains(failure) && !output.contains("secret"))
            }
            let export = try Command.run(["export"], try group[0]).output
            #expect(export.contains(#""status":1"#) && !export.contains("discovery.health"))
            service.answer(status: 204)
            for node in group.nodes { #expect(try eventually { try node.upHosts == ["a"] }) }
            #expect(try group[2].metric("discovery_checks") == 0)
            #expect(
                try group.nodes.map { try $0.metric("discovery_checks") }.sorted() == [0, 0, 1])
        }

        @Test(
            arguments: [
                (nil, "critical: URL does not answer within 300ms"),
                ("", "critical: URL fails: the connection ends without a response"),
                ("SSH-2.0-x\r\n", "critical: URL fails: the response is not HTTP/1"),
                (
                    "HTTP/1.1 302 Found\r\nLocation: /next\r\n\r\n",
                    "warning: URL redirects to ORIGIN, which answers 302 after 5 redirects"
                ),
                ("HTTP/1.1 304 X\r\n\r\n", "warning: URL answers 304"),
                ("HTTP/1.1  503 X\n\n", "critical: URL answers 503"),
                ("HTTP/1.1 200 OK\r\n", "critical: URL fails: the response stops within its head"),
                ("HTTP/1.1 103 Early\r\n\r\nHTTP/1.0 500 X\r\n\r\n", "critical: URL answers 500"),
                ("HTTP/1.1 500 X\r\nContent-Length: 99999999\r\n\r\n", "critical: URL answers 500"),
            ] as [(String?, String)])
        func `a failure says what the service did`(response: String?, mark: String) throws {
            let (node, service) = (
                try NodeProcess(NodeProcess.allowsLoopback), try CheckedService()
            )
            service.answer(response)
            #expect(
                try node.register("a", at: service.url, check: "/ timeout=300ms \(quick)").code == 0
            )
            let expected = mark.replacing("URL", with: "ORIGIN/")
                .replacing("ORIGIN", with: service.url)
            #expect(try eventually { try node.mark() == expected })
        }

        /// The service is the TLS port of a second node, which answers 200 to `nodes`.
        @Test(arguments: [(false, ""), (false, "verify=false"), (true, "")])
        func `a certificate is verified unless the check says otherwise`(
            isTrusted: Bool, option: String
        ) throws {
            let certificate = try TestCertificate("service")
            let service = try NodeProcess(certificate.settings)
            let node = try NodeProcess(
                NodeProcess.allowsLoopback,
                launcher: isTrusted ? ["/usr/bin/env", "SSL_CERT_FILE=\(certificate.chain)"] : [])
            let url = "https://127.0.0.1:\(try #require(service.securePort))"
            #expect(
                try node.register("a", at: url, check: "/discovery/nodes \(quick) \(option)").code
                    == 0)
            #expect(try eventually { try node.metric("discovery_check_runs_total") > 0 })
            let passes = isTrusted || !option.isEmpty
            #expect(
                try node.metric("discovery_check_runs_total", ["result": "passed"]) > 0 || !passes)
            #expect(try node.mark().contains("certificate is not accepted") == !passes)
        }

        @Test func `a check that is malformed or not allowed is refused, and nothing is called`()
            throws
        {
            let (node, service) = (try NodeProcess(), try CheckedService())
            for (check, cause) in [
                ("/health", "checks.allow must have 127.0.0.1"),
                ("tcp://127.0.0.1:\(node.adminPort)", "the node's own"),
                ("tcp interval=5", "discovery.check\": interval must be"),
            ] {
                let reply = try node.register("a", at: service.url, check: check)
                #expect(try reply.code == -400 && reply.json["message"].string.contains(cause))
            }
            #expect(try node.hostnames() == [] && service.requests.isEmpty)
        }

        /// The C library reads 127.1 as 127.0.0.1 without a name server.
        @Test(arguments: [false, true])
        func `a name is judged by its addresses`(isAllowed: Bool) throws {
            let node = try NodeProcess(isAllowed ? NodeProcess.allowsLoopback : "")
            let service = try CheckedService(status: 500)
            let check = "http://127.1:\(service.port)/ \(quick)"
            #expect(try node.register("a", at: service.url, check: check).code == 0)
            let expected =
                isAllowed ? "answers 500" : "is not checked: checks.allow must have 127.0.0.1"
            #expect(try eventually { try node.mark().contains(expected) })
            #expect(try node.upHosts.isEmpty == isAllowed && service.requests.isEmpty != isAllowed)
        }

        @Test func `a permanent instance needs no renewals, and its check goes on after a restart`()
            throws
        {
            let (folder, port) = (try TemporaryFolder(), try ReservedPort())
            let settings = "[registry]\nlease_seconds = 3\n[store]\nfolder = \"\(folder.path)\"\n"
            let own = try ReservedPort()
            var node = try NodeProcess(settings, flags: ["--listen", own.address])
            let register =
                ["register", "demo.app", "--addr", "tcp://\(port.address)"] + Command.place
            for flags in [
                ["db", "--permanent", "--check", "tcp \(quick)"], ["plain", "--permanent"],
                ["leased"],
            ] {
                #expect(try Command.run(register + flags, node).code == 0)
            }
            #expect(
                try eventually {
                    try node.hostnames() == ["db", "plain"] && node.upHosts == ["plain"]
                })
            #expect(node.stop() == .exited(0))
            node = try NodeProcess(settings, flags: ["--listen", own.address])
            #expect(try node.hostnames() == ["db", "plain"] && node.upHosts == ["plain"])
            let database = try ForwarderProcess(
                to: ["127.0.0.1:\(node.port)"], listen: port.address)
            #expect(try eventually { try node.upHosts == ["db", "plain"] })
            #expect(try node.metric("discovery_instances_warning") == 0)
            withExtendedLifetime(database) {}
        }

        /// The end of a save is a step outside of the loops. A stop of the node makes that step
        /// and a check due at the same moment.
        @Test func `checks go on when they are due in a step outside of the loops`() throws {
            let folder = try TemporaryFolder()
            let node = try NodeProcess("[store]\nfolder = \"\(folder.path)\"\n")
            let ports = try (0..<40).map { _ in try ReservedPort() }
            for (index, port) in ports.enumerated() {
                let reply = try node.register(
                    "h\(index)", at: "tcp://\(port.address)", check: "tcp \(quick)")
                #expect(try reply.code == 0)
                try node.pause()
                // The length of the stop: one tick of the checks' timers.
                usleep(55_000)
                node.child.send(SIGCONT)
            }
            #expect(try eventually { try node.upHosts == [] })
        }

        @Test(arguments: [
            (["--check", "ftp://x"], "must begin like"), (["--check", ""], "need a value"),
            (["--lease", "10"], "from 5s to 1h"), (["--permanent", "--lease", "10s"], "either"),
            (["--permanent", "--remove-after", "1h"], "needs --permanent and --check"),
        ])
        func `register names a wrong flag before it calls a node`(flags: [String], cause: String)
            throws
        {
            let node = try BilibiliPeer()
            let ended = try Command.run(
                ["register", "a", "b", "--addr", "tcp://h:1", "--server", node.address] + flags)
            #expect(ended.code != 0 && ended.errors.contains(cause) && node.requests.isEmpty)
        }

        @Test func `import goes on behind a check that is not allowed`() throws {
            let (node, folder) = (try NodeProcess(), try TemporaryFolder())
            let lines = [("a", #"{"discovery.check":"/"}"#), ("b", "{}")].map { host, metadata in
                #"{"env":"dev","appid":"demo.app","zone":"sh001","hostname":"\#(host)","status":1,"#
                    + #""addrs":["http://127.0.0.1:1"],"metadata":\#(metadata)}"#
            }
            try folder.write("export", lines.joined(separator: "\n"))
            let ended = try Command.run(["import", folder.path(of: "export")], node)
            #expect(
                ended.code == 2 && ended.errors.contains("line 1")
                    && ended.errors.contains("checks.allow"))
            #expect(try node.hostnames() == ["b"])
        }

        @Test func `run refuses to be permanent`() throws {
            let ended = try Command.run(
                ["run", "a", "--addr", "tcp://127.0.0.1:1", "--lease", "permanent"] + Command.place
                    + ["--", "true"],
                try NodeProcess())
            #expect(ended.code == 4 && ended.errors.contains("cannot be permanent"))
        }

        @Test func `run declares its check, and watches the port of its program`() throws {
            let (node, port) = (try NodeProcess(NodeProcess.allowsLoopback), try ReservedPort())
            let service = try CheckedService()
            let run = try Command.start(
                ["run", "demo.app", "a", "--addr", "http://\(port.address)", "--grace", "0ms"]
                    + ["--check", "\(service.url) \(quick)", "--shared-port"] + Command.place + [
                        "--", "sleep", "600",
                    ], node)
            defer { run.send(SIGTERM) }
            // Stands for the listener of the program, which goes on running.
            func listen() throws -> ForwarderProcess {
                try ForwarderProcess(to: ["127.0.0.1:\(node.port)"], listen: port.address)
            }
            var listener = try listen()
            #expect(try eventually { try node.upHosts == ["a"] && !service.requests.isEmpty })
            listener.child.send(SIGKILL)
            #expect(eventually { run.errors.text.contains("refuses connections") })
            #expect(try eventually { try node.upHosts == [] && node.hostnames() == ["a"] })
            listener = try listen()
            #expect(try eventually { try node.upHosts == ["a"] && node.mark() == "" })
            service.answer(status: 503)
            #expect(try eventually { try node.mark().contains("answers 503") })
            run.send(SIGTERM)
            #expect(run.waitForEnd(within: 20) != .none)
            withExtendedLifetime(listener) {}
        }
    }
}
