import Glibc
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What may look like a crash takes out no provider that runs.
    @Suite(.serialized) struct LiveProviderTests {
        private func expectNoCrash(in group: NodeGroup) throws {
            for node in group.nodes {
                #expect(try eventually { try node.upHosts == ["a"] })
                let events = try node.get("/discovery/why?env=dev&appid=demo.app").text
                #expect(
                    try node.metric("discovery_crashes_total") == 0 && !events.contains("critical"))
            }
        }

        @Test(arguments: [SIGTERM, SIGKILL])
        func `its node restarts`(signal: Int32) throws {
            let group = try NodeGroup(["sh001", "sh001"])
            try group.waitUntilMet()
            let provider = try ProviderProcess("a", at: try group[0])
            #expect(try group[0].stop(signal) != .none)
            let restarted = try group.start(0)
            try provider.send("renew", Form.key("a"))
            #expect(try eventually { try restarted.probes("open") == 1 })
            try expectNoCrash(in: group)
        }

        @Test func `it moves to another node, which then finds its crash`() throws {
            let group = try NodeGroup(["sh001", "sh001"])
            try group.waitUntilMet()
            let proxy = try TCPProxy(to: try group[0].port)
            let process = try ForwarderProcess(to: [proxy.address, group.seats[1].address])
            let client = try HTTPClient(port: process.port)
            let form = Form.register("a", [("addrs", "http://127.0.0.1:\(process.port)")])
            let renew = HTTPRequest.post("/discovery/renew", Form.key("a"))
            #expect(try client.exchange(HTTPRequest.post("/discovery/register", form)).code == 0)
            #expect(try client.exchange(renew).code == 0)
            #expect(try eventually { try group[0].probes("open") == 1 })
            proxy.set(.broken)
            #expect(
                try eventually {
                    try client.exchange(renew).code == 0 && group[1].probes("open") > 0
                })
            try expectNoCrash(in: group)
            process.child.send(SIGKILL)
            for node in group.nodes { #expect(try eventually { try node.upHosts == [] }) }
            #expect(try group.nodes.map { try $0.metric("discovery_crashes_total") } == [0, 1])
        }

        @Test(arguments: [0, 1])
        func `it restarts on the same port, and registers at either node`(index: Int) throws {
            let (group, port) = (try NodeGroup(["sh001", "sh001"]), try ReservedPort())
            try group.waitUntilMet()
            var provider = try ProviderProcess("a", at: try group[0], listen: port.address)
            for _ in 0..<3 {
                provider.kill()
                provider = try ProviderProcess("a", at: try group[index], listen: port.address)
                for node in group.nodes {
                    let isListed = try eventually { try node.upHosts.contains("a") }
                    let events = try node.get("/discovery/why?env=dev&appid=demo.app").text
                    #expect(isListed, "\(events)")
                }
            }
            withExtendedLifetime(provider) {}
        }

        @Test func `its zone is cut off for longer than a renewal may be late`() throws {
            let ports = [try ReservedPort(), try ReservedPort()]
            let proxies = try ports.map { try TCPProxy(to: $0.number) }
            let group = try NodeGroup(
                ["sh001", "sh002"],
                more: "[registry]\nlease_seconds = 6\n" + NodeProcess.allowsLoopback,
                proxies: proxies, ports: ports)
            try group.waitUntilMet()
            let provider = try ProviderProcess("a", at: try group[0])
            #expect(try eventually { try group[1].upHosts == ["a"] })
            for proxy in proxies { proxy.set(.stalled) }
            #expect(
                try eventually(within: 20) {
                    try provider.send("renew", Form.key("a"))
                    return try group[1].get("/discovery/why?env=dev&appid=demo.app&hostname=a").text
                        .contains(#""overdue":true"#)
                })
            #expect(try group[1].metric("discovery_probes_total") == 0)
            for proxy in proxies { proxy.set(.open) }
            #expect(
                try eventually(within: 20) {
                    try provider.send("renew", Form.key("a"))
                    return try group[1].upHosts == ["a"]
                        && group[1].metric("discovery_peer_up") == 1
                })
            try expectNoCrash(in: group)
        }
    }
}
