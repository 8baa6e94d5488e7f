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
