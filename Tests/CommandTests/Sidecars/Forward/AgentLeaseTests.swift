import DiscoveryCore
import DiscoveryHTTP
import DiscoveryPlatform
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCommands

struct AgentLeaseTests {
    private let world = AgentWorld()

    init() { world.registry = { _ in .native(0) } }

    private func routes(after seconds: Int) -> [Route?] {
        world.setAll(.up)
        world.wait(seconds: seconds)
        return world.served.map(\.route)
    }

    @Test(arguments: [(true, true), (true, false), (false, true)])
    func `a port that has closed and passed to another app shows no life`(
        wasClosed: Bool, isKept: Bool
    ) {
        if !isKept { world.native(.register, "first") }
        let before = world.served.count
        world.setAll(.killed)
        world.native(isKept ? .register : .renew, "first")
        world.openPorts = wasClosed ? [] : [80]
        world.wait(seconds: 3)
        world.openPorts = [80]
        world.native(.register, "second")
        #expect(routes(after: 5).count - before == (wasClosed ? 1 : 2))
        #expect(world.served.last?.body.contains("second".utf8) == true)
    }

    @Test(arguments: [6, 20])
    func `a slow node gets the heartbeats that the agent has acknowledged`(seconds: Int) {
        world.native(.register, "h")
        world.setAll(.slow(seconds * TimeSpan.second))
        for _ in 0..<5 {
            let (heartbeat, before) = (world.native(.renew, "h"), world.served.count)
            world.wait(seconds: 30)
            #expect(heartbeat.response?.code == 0)
            #expect(world.served[before...].contains { $0.route == .renew })
        }
    }

    @Test(arguments: [AgentWorld.NodeState.killed, .frozen, .waiting, .proxy(404)])
    func `a restarted provider is registered within 2 s, and never deregistered`(
        state: AgentWorld.NodeState
    ) {
        world.setAll(state)
        for route in [Route.cancel, .register, .cancel, .register] {
            let exchange = world.native(route, "h")
            world.wait(seconds: 3)
            #expect(exchange.response?.code == 0)
        }
        world.openPorts = [80]
        #expect(routes(after: 2) == [.register] && routes(after: 200) == [.register])
        #expect(world.disk.isEmpty)
    }

    @Test func `a successor at another address does not wait for its dead predecessor`() {
        world.setAll(.killed)
        world.native(.register, "h", port: 81, headers: ["X-Forwarded-For": "10.9.0.2"])
        world.native(.register, "h", headers: ["X-Forwarded-For": "10.9.0.3"])
        world.openPorts = [80]
        #expect(routes(after: 2) == [.register] && world.disk.isEmpty)
    }

    @Test func `a heartbeat shows life only after a node has returned`() {
        world.setAll(.killed)
        world.native(.register, "h")
        world.wait(seconds: 2)
        #expect(world.native(.renew, "h").response?.code == 0 && routes(after: 30).isEmpty)
        #expect(world.native(.renew, "h").response?.code == 0 && routes(after: 0) == [.register])
    }

    @Test func `without life, the replaced deregistration goes out after one lease`() {
        world.setAll(.killed)
        world.native(.cancel, "h")
        world.native(.register, "h", #"&metadata={"discovery.lease":"10s"}"#)
        world.wait(seconds: 60)
        #expect(routes(after: 10).isEmpty && routes(after: 2) == [.cancel])
        #expect(world.log.last?.contains("shows no life") == true && world.disk.isEmpty)
    }

    @Test(arguments: [0, -404])
    func `a lease that a node has lost in an outage is registered again`(code: Int) {
        for (host, port) in [("alive", 80), ("dead", 81)] {
            world.native(.register, host, port: port)
        }
        world.setAll(.killed)
        for _ in 0..<6 {
            for host in ["alive", "dead"] { world.native(.renew, host) }
            world.wait(seconds: 30)
        }
        (world.openPorts, world.registry) = (
            [80], { .native($0.route == .renew ? .init(code) : 0) }
        )
        #expect(routes(after: 2).dropFirst(2) == [.renew] + (code == 0 ? [] : [.register]))
        #expect(routes(after: 200).count == (code == 0 ? 3 : 4) && world.agent.writes.all.isEmpty)
    }

    @Test(arguments: [Route.set, .cancel, .renew])
    func `a registration is not repeated after an update, a deregistration or its loss`(
        route: Route
    ) {
        world.native(.register, "h")
        (world.openPorts, world.registry) = ([80], { .native($0.route == .renew ? -404 : 0) })
        world.native(route, "h")
        world.setAll(.killed)
        world.native(.renew, "h")
        world.wait(seconds: 2)
        #expect(routes(after: 5) == [.register, route])
    }

    @Test(arguments: [
        ("http://10.0.0.5:80", nil, "10.0.0.5"), ("http://127.0.0.2:80", nil, "127.0.0.2"),
        ("http://192.0.2.1:80", nil, "127.0.0.1"), ("http://shop.example", nil, "127.0.0.1"),
        ("http://10.0.0.5:80", "172.17.0.2", "172.17.0.2"),
        ("http://127.0.0.1:80", "172.17.0.2", "172.17.0.2"),
    ])
    func `only the client's machine is probed`(url: String, client: String?, host: String) {
        var write = ServiceWrite(.registration, of: "h", lease: TimeSpan.minute)
        write.place = ServiceWrite.place(among: [Array(url.utf8)])
        #expect(write.port(of: client, own: ["10.0.0.5"]) == ServerAddress(host: host, port: 80))
    }
}
