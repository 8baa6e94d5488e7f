import DiscoveryCore
import DiscoveryHTTP
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCommands

struct AgentWriteTests {
    private let world = AgentWorld()

    @discardableResult
    private func register(_ id: String, _ more: String = "") -> AgentWorld.Exchange {
        world.put("service/register", #"{"Name":"\#(id)"\#(more)}"#)
    }

    private func deliveredPaths() -> [String] {
        world.setAll(.up)
        world.wait(seconds: 3)
        return world.served.map { String($0.path.trimmingPrefix("/v1/agent/")) }
    }

    @Test func `a registration that nodes refuse holds up no other service, nor its own end`() {
        world.registry = { AgentResponse(status: $0.path.hasSuffix("/register") ? 503 : 200) }
        #expect(register("large").response?.status == 200)
        world.wait(seconds: 5)
        #expect(world.log.count == 1 && world.log[0].contains("registration of large is kept"))
        #expect(world.put("service/deregister/other").response?.status == 200)
        #expect(world.served.last?.path == "/v1/agent/service/deregister/other")
        world.put("service/deregister/large")
        world.wait(seconds: 2)
        #expect(
            world.served.last?.path == "/v1/agent/service/deregister/large" && world.disk.isEmpty)
    }

    @Test func `a crash loop keeps one deregistration, one registration and its check`() {
        world.setAll(.killed)
        for port in 1...2_000 {
            world.put("service/deregister/web")
            for _ in 0..<(port == 2_000 ? 3 : 1) {
                register("web", #","Port":\#(port)"#)
                world.put("check/register", #"{"Name":"c","ServiceID":"web","TTL":"9s"}"#)
            }
        }
        #expect(
            deliveredPaths() == ["service/deregister/web", "service/register", "check/register"])
        #expect(world.served[1].body.ends(with: "2000}"))
    }

    @Test func `a check's deregistration stays behind the service that brings the check`() {
        world.setAll(.killed)
        register("web", #","Check":{"TTL":"9s"}"#)
        world.put("check/deregister/service:web")
        world.setAll(.slow(500 * TimeSpan.millisecond))
        for _ in 0..<30 {
            world.wait(100 * TimeSpan.millisecond)
            #expect(world.calls.values.count { $0.request.isWrite } <= 1)
        }
        #expect(deliveredPaths() == ["service/register", "check/deregister/service:web"])
    }

    @Test func `a write with another token replaces nothing, and its refusal is logged`() {
        world.setAll(.killed)
        register("web")
        world.put("service/deregister/web", "", [("X-Consul-Token", "of another team")])
        world.registry = { AgentResponse(status: $0.credentials.isEmpty ? 200 : 403) }
        #expect(deliveredPaths() == ["service/register", "service/deregister/web"])
        #expect(world.log.last?.contains("deregistration of web is dropped") == true)
    }

    @Test func `a write stays due when its client leaves`() {
        world.setAll(.frozen)
        world.leave(world.put("service/deregister/web"))
        world.wait(seconds: 20)
        #expect(deliveredPaths() == ["service/deregister/web"])
    }

    @Test func `a lease is registered by its next heartbeat, and a dead program never`() {
        world.setAll(.killed)
        #expect(["alive", "dead"].map { world.native(.register, $0).response?.code } == [0, 0])
        #expect(world.native(.renew, "alive").response?.code == 0)
        world.registry = { _ in .native(0) }
        #expect(deliveredPaths().isEmpty)
        let codes = [.renew, .register, Route.renew].map {
            world.native($0, "alive").response?.code
        }
        #expect(codes == [-404, 0, 0] && world.served.map(\.route) == [.register, .renew])
    }

    @Test func `a program's deregistration is delivered although a successor has registered`() {
        world.setAll(.killed)
        for _ in 0..<3 { for route in [Route.cancel, .register] { world.native(route, "h") } }
        world.registry = { _ in .native(0) }
        #expect(deliveredPaths() == [Route.cancel.path])
    }

    @Test func `a kept registration that a proxy does not know is logged as dropped`() {
        world.setAll(.killed)
        register("web")
        world.registry = { _ in AgentResponse(status: 404) }
        #expect(deliveredPaths().count == 1 && world.log.last?.contains("is dropped") == true)
    }

    @Test func `a client with a lease learns why a node refuses it`() {
        world.registry = { _ in .native(-503, "the memory is full") }
        #expect(world.native(.register, "h").text.contains("the memory is full"))
        #expect(world.native(.renew, "h").response?.code == -503 && world.disk.isEmpty)
    }

    @Test func `the deregistration of a lease is dropped after an hour`() {
        world.setAll(.killed)
        #expect(world.native(.cancel, "h").response?.code == 0)
        world.wait(seconds: 3_602)
        #expect(world.log.last?.contains("for an hour") == true && deliveredPaths().isEmpty)
    }

    @Test func `nothing is acknowledged that could not be kept, or that nobody would repeat`() {
        world.setAll(.killed)
        let command = [(name: "User-Agent", value: CommandAgent.name)]
        let refused = [
            world.native(.register, "h", #"&metadata={"discovery.lease":"permanent"}"#),
            world.native(.cancel, "h", headers: command), world.native(.set, "h"),
            world.native(.register, ""), world.put("service/register", #"{"Port":80}"#),
            world.put("check/fail/c"), world.put("check/update/c", #"{"Status":"critical"}"#),
            world.put("service/maintenance/web?enable=true"),
        ]
        #expect(refused.allSatisfy { $0.response?.isUnable == true })
        world.isDiskFull = true
        #expect(register("web").response?.status == 503)
        #expect(world.log.last?.contains("the disk is full") == true && deliveredPaths().isEmpty)
    }

    @Test func `the kept writes are bounded`() {
        world.setAll(.killed)
        let statuses = (0...DueWrites.countMax).map {
            world.put("service/deregister/s\($0)").response?.status
        }
        #expect(statuses.firstIndex(of: 503) == DueWrites.countMax)
    }

    @Test func `a permanent registration does not overtake a kept deregistration`() {
        world.registry = { .native($0.route == .cancel ? -500 : 0) }
        #expect(world.native(.cancel, "h").response?.code == 0)
        let permanent = world.native(.register, "h", #"&metadata={"discovery.lease":"permanent"}"#)
        #expect(permanent.response?.code == -503)
    }

    @Test func `nodes that take four seconds still get every write`() {
        world.setAll(.slow(4 * TimeSpan.second))
        register("web")
        world.wait(seconds: 30)
        world.put("check/pass/service:web")
        world.wait(seconds: 5)
        #expect(
            world.served.map(\.path) == [
                "/v1/agent/service/register", "/v1/agent/check/pass/service:web",
            ])
    }
}

extension [UInt8] {
    fileprivate func ends(with text: String) -> Bool {
        suffix(text.utf8.count).elementsEqual(text.utf8)
    }
}
