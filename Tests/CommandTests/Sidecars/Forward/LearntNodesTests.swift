import DiscoveryClientRules
import DiscoveryCore
import DiscoveryHTTP
import DiscoveryPlatform
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCommands

struct LearntNodesTests {
    private let world = AgentWorld()
    private let pay = "/v1/health/service/pay"

    private func learnt(given: String, zone: String? = nil, own: String? = nil) throws -> [String] {
        let first = try #require(ServerAddress(url: given))
        var nodes = LearntNodes(given: [first], zone: zone)
        nodes.own = own.flatMap { ServerAddress($0) }
        let all = (1...6).map { ServerAddress(host: "10.0.0.\($0)", port: 7171) }
        let body = AgentResponse.nodes(all) { $0 < 3 ? "near" : "far" }.plainBytes
        let statement = NodeStatement(ClusterIdentity(env: "dev", name: ""), zone: "near")
        nodes.learn(from: body, statement, at: first)
        return nodes.choice.learnt.map { "\($0)" }
    }

    @Test func `three nodes of the own zone are learnt, and three of other zones`() throws {
        let near = try learnt(given: "10.0.0.1:7171")
        #expect(near.count == 5 && Set(near.prefix(2)) == ["10.0.0.2:7171", "10.0.0.3:7171"])
        let far = try learnt(given: "10.0.0.1:7171", zone: "far")
        #expect(far.count == 5 && far.prefix(3).sorted() == (4...6).map { "10.0.0.\($0):7171" })
    }

    @Test func `neither a plain address nor the own one is learnt in the place of a given one`()
        throws
    {
        let secure = try learnt(given: "https://nodes.example")
        #expect(secure.sorted() == (1...6).map { "https://10.0.0.\($0):7443" })
        #expect(try !learnt(given: "10.0.0.1:7171", own: "10.0.0.2:7171").contains("10.0.0.2:7171"))
    }

    @Test(arguments: [AgentWorld.NodeState.killed, .frozen])
    func `a learnt node serves only while no given address responds`(state: AgentWorld.NodeState) {
        world.states[2] = .up
        world.registry = { _ in nil }
        func callee() -> [Int] {
            let read = world.get(pay)
            defer { world.leave(read) }
            return world.calls.values.filter { $0.request.path == pay }.map(\.node)
        }
        world.wait(seconds: 100)
        #expect(callee() == [0] && world.trusted == [0, 1])
        world.setAll(state)
        world.wait(seconds: 40)
        #expect(callee() == [2])
        world.states[1] = .up
        world.wait(seconds: 32)
        #expect(callee() == [1])
    }

    @Test(arguments: [AgentWorld.NodeState.slow(300 * TimeSpan.millisecond), .killed])
    func `kept writes wait for a slower given node, and a learnt one is told the zone`(
        state: AgentWorld.NodeState
    ) {
        world.setAll(.killed)
        world.put("service/deregister/web")
        world.wait(seconds: 3)
        world.states = [state, state, .up]
        world.wait(seconds: 3)
        #expect(world.served.map { $0.headers["Discovery-Zone"] } == [state == .killed ? "z" : nil])
    }

    @Test func `a learnt address that passes to another cluster gets no further write`() {
        world.states = [.killed, .killed, .up]
        world.get(pay)
        world.wait(seconds: 2)
        #expect(world.get(pay).response?.isSuccess == true)
        world.states[2] = .killed
        world.get(pay)
        (world.states[2], world.clusters[2]) = (.up, ClusterIdentity(env: "prod", name: ""))
        world.put("service/deregister/web")
        world.wait(seconds: 5)
        #expect(world.served.allSatisfy { !$0.isWrite } && world.disk.count == 1)
    }

    @Test func `a learnt address of another cluster gets neither a request nor the token`() {
        world.states = [.killed, .killed, .up]
        world.clusters[2] = ClusterIdentity(env: "prod", name: "")
        world.put("service/deregister/web")
        world.wait(seconds: 5)
        #expect(world.served.isEmpty && world.agent.nodes.isOutage && !world.trusted.contains(2))
    }
}
