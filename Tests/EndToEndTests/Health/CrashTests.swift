import Glibc
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Crash detection, with real processes and sockets.
    @Suite(.serialized) struct CrashTests {
        @Test func `consumers at all nodes hear of a killed provider, and why says what was seen`()
            throws
        {
            let group = try NodeGroup(["sh001", "sh001", "sh002"], loops: 2)
            try group.waitUntilMet()
            let providers = try ["a", "b"].map { try ProviderProcess($0, at: try group[0]) }
            let polls = try group.nodes.map { node in
                #expect(try eventually { try node.upHosts == ["a", "b"] })
                return try node.hold(latest: try node.latest())
            }
            providers[0].kill()
            for poll in polls {
                #expect(try poll.reply().json["data"]["demo.app"].hostnames == ["b"])
            }
            let why = try Command.run(
                ["why", "demo.app", "a", "--env", "dev"], try group[2])
            let (port, observer) = (providers[0].process.port, group.seats[0].address)
            let failure = "port \(port) refuses connections, seen by \(observer)"
            #expect(why.output.contains("  out of traffic: \(failure)"))
            #expect(why.output.contains("takes no traffic: \(failure)."))
            #expect(
                try group.nodes.map { try $0.metric("discovery_instances_critical") } == [1, 1, 1])
            #expect(try group.nodes.map { try $0.metric("discovery_crashes_total") } == [1, 0, 0])
            #expect(try group[1].register("a").code == 0)
            for node in group.nodes { #expect(try eventually { try node.upHosts == ["a", "b"] }) }
            withExtendedLifetime(providers) {}
        }

        @Test func `a proxy in front restarts, and nobody is taken out`() throws {
            let node = try NodeProcess()
            let proxy = try TCPProxy(to: node.port)
            let provider = try ProviderProcess("a", at: node, through: proxy.address)
            proxy.set(.broken)
            #expect(try eventually { try node.probes("open") == 5 })
            #expect(try node.upHosts == ["a"] && node.metric("discovery_crashes_total") == 0)
            withExtendedLifetime(provider) {}
        }

        @Test func `a client that connects for each renewal is found when it is late`() throws {
            let node = try NodeProcess("[registry]\nlease_seconds = 12\n")
            let (listener, port) = try LoopbackSocket.listen()
            let form = Form.register("a", [("addrs", "grpc://127.0.0.1:\(port)")])
            let client = try node.connect()
            try client.send(HTTPRequest.post("/discovery/register", form, ["Connection: close"]))
            #expect(try client.reply().code == 0)
            #expect(try eventually { try node.probes("open") == 1 })
            let probe = TestSocket(accepted: LoopbackSocket.accept(listener))
            #expect(probe.receiveSome() == nil, "a probe sends nothing")
            shutdown(listener, Int32(SHUT_RD))
            close(listener)
            #expect(try eventually { try node.metric("discovery_instances_critical") == 1 })
            #expect(try node.upHosts == [] && node.hostnames() == ["a"])
        }

        @Test(arguments: [false, true])
        func `an address that is not the client's is called only if it is allowed`(isAllowed: Bool)
            throws
        {
            let node = try NodeProcess(isAllowed ? "[checks]\nallow = [\"127.0.0.0/24\"]\n" : "")
            let (listener, port) = try LoopbackSocket.listen()
            defer { close(listener) }
            let foreign = try node.connect(source: 2)
            for address in ["127.0.0.1:\(port)", "127.0.0.1:\(node.adminPort)"] {
                let form = Form.register(address, [("addrs", "http://\(address)")])
                #expect(
                    try foreign.exchange(HTTPRequest.post("/discovery/register", form)).code == 0)
            }
            // Probes begin in the order of the registrations, so this one is the last.
            let closed = try ReservedPort()
            #expect(try node.register("last", [("addrs", "http://\(closed.address)")]).code == 0)
            #expect(try eventually { try node.probes("refused") > 0 })
            #expect(try eventually { try node.probes("open") == (isAllowed ? 1 : 0) })
        }
    }
}
