import DiscoveryCore
import DiscoveryHTTP
import DiscoveryPlatform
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

    @Test func `a crash loop ends in one registration, which replaces the checks, and its check`() {
        world.setAll(.killed)
        for port in 1...2_000 {
            world.put("service/deregister/web")
            for _ in 0..<(port == 2_000 ? 3 : 1) {
                register("web", #","Port":\#(port)"#)
                world.put("check/register", #"{"Name":"c","ServiceID":"web","TTL":"9s"}"#)
            }
        }
        #expect(
            world.disk.count == 3 && deliveredPaths() == ["service/register", "check/register"])
        #expect(world.served[0].body.ends(with: "2000}") && world.disk.isEmpty)
        #expect(world.served[0].query["replace-existing-checks"] != nil)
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
        world.put("service/deregister/web", "", ["X-Consul-Token": "of another team"])
        world.registry = { AgentResponse(status: $0.tokens.isEmpty ? 200 : 403) }
        #expect(deliveredPaths() == ["service/register", "service/deregister/web"])
        #expect(world.log.last?.contains("deregistration of web is dropped") == true)
    }

    @Test func `the writes of two tokens do not wait for each other`() {
        world.setAll(.killed)
        world.put("service/deregister/web")
        world.put("service/deregister/web", "", ["X-Consul-Token": "of a script"])
        register("web")
        #expect(
            deliveredPaths() == ["service/deregister/web", "service/register"] && world.disk.isEmpty
        )
    }

    @Test func `a write stays due when its client leaves`() {
        world.setAll(.frozen)
        world.leave(world.put("service/deregister/web"))
        world.wait(seconds: 20)
        #expect(deliveredPaths() == ["service/deregister/web"])
    }

    @Test func `a deregistration still goes out if a node refuses the registration behind it`() {
        world.setAll(.killed)
        world.put("service/deregister/web")
        register("web")
        world.registry = { AgentResponse(status: $0.path.hasSuffix("/register") ? 500 : 200) }
        #expect(deliveredPaths() == ["service/register", "service/deregister/web"])
        #expect(world.log.last?.contains("registration of web is dropped") == true)
    }

    @Test(arguments: 0..<30, [false, true])
    func `a write that was given up never arrives behind its successor`(tenths: Int, restarts: Bool)
    {
        (world.deliversLate, world.clockErrors[1]) = (true, 60_000)
        world.states[0] = .frozen
        if restarts { world.restart() }
        world.get("/v1/status/leader")
        world.wait(tenths * 100 * TimeSpan.millisecond)
        world.put("service/deregister/web")
        register("web")
        while world.served.last?.path != "/v1/agent/service/register" {
            world.wait(100 * TimeSpan.millisecond)
        }
        world.states[0] = .up
        world.wait(100 * TimeSpan.millisecond)
        #expect(deliveredPaths().last { $0.hasPrefix("service/") } == "service/register")
    }

    @Test
    func `a slow write goes on at the last address, and holds up no successor beyond its deadline`()
    {
        world.registry = { _ in nil }
        let (slow, stuck) = (register("slow"), world.put("service/deregister/web"))
        register("web")
        world.wait(seconds: 4)
        world.registry = { _ in AgentResponse() }
        #expect(slow.response == nil && stuck.response?.status == 200)
        #expect(
            world.calls.values.contains { $0.node == 1 && $0.request.body.ends(with: #"slow"}"#) })
        #expect(deliveredPaths() == ["service/register", "service/register"] && world.disk.isEmpty)
    }

    @Test func `a kept report is tried again, because a node may lack its service as yet`() {
        world.setAll(.killed)
        world.put("check/pass/c")
        world.registry = { [unowned world] _ in
            AgentResponse(status: world.served.isEmpty ? 500 : 200)
        }
        #expect(deliveredPaths() == ["check/pass/c", "check/pass/c"] && world.disk.isEmpty)
    }

    @Test func `a node whose clock jumps ahead still takes a write at once`() {
        world.states[1] = .killed
        world.clockErrors[0] = 3_600_000
        #expect(register("web").response?.status == 200 && world.served.count == 1)
    }

    @Test func `a check and a report follow a later registration of their service`() {
        world.setAll(.killed)
        register("web", #","Check":{"TTL":"9s"}"#)
        world.put("check/register", #"{"Name":"c","ServiceID":"web","TTL":"9s"}"#)
        world.put("check/pass/service:web")
        register("web", #","Check":{"TTL":"9s"}"#)
        let paths = deliveredPaths()
        #expect(paths.first == "service/register" && paths.count == 3)
    }

    @Test func `only the last report goes out, with its age, and equal ones cost no sync`() {
        world.setAll(.killed)
        world.put("check/update/c", #"{"Status":"critical"}"#)
        for _ in 0..<5 {
            #expect(world.put("check/pass/c").response?.status == 200)
            world.wait(seconds: 10)
        }
        world.restart()
        #expect(deliveredPaths() == ["check/pass/c"] && world.syncCount == 2)
        #expect(
            (10_000...11_000).contains(Int(world.served[0].headers["Discovery-Age"] ?? "") ?? 0))
    }

    @Test(arguments: [200, 404, 500, 502])
    func `a proxy's own response neither ends a kept write nor refuses a new one`(status: Int) {
        world.setAll(.killed)
        world.put("service/deregister/old")
        world.setAll(.proxy(status))
        world.wait(seconds: 10)
        #expect(register("new").response?.status == 200 && world.disk.count == 2)
        #expect(deliveredPaths() == ["service/deregister/old", "service/register"])
    }

    @Test func `a proxy's denial, and its 404 for a heartbeat, are passed on`() {
        world.setAll(.proxy(403))
        #expect(register("web").response?.status == 403)
        world.setAll(.proxy(404))
        #expect(world.send(AgentRequest(.put, "/eureka/apps/A/one")).response?.status == 404)
        #expect(world.put("check/pass/c").response?.status == 404 && world.disk.isEmpty)
    }

    @Test func `in front of bilibili nodes the agent passes their errors on, and says so once`() {
        world.setAll(.bilibili)
        world.wait(seconds: 31)
        world.registry = { _ in AgentResponse(status: 500) }
        #expect(world.native(.cancel, "h").response?.status == 500 && world.disk.isEmpty)
        #expect(world.log.count { $0.contains("plain proxy") } == 1)
    }

    @Test(arguments: [("dev", "", true), ("prod", "", false), ("dev", "shop", true)])
    func `a kept write goes to a new address of its own cluster only`(
        env: String, name: String, isDelivered: Bool
    ) {
        world.setAll(.killed)
        register("web")
        (world.states[2], world.clusters[2]) = (.up, ClusterIdentity(env: env, name: name))
        world.restart(given: 2..<3)
        world.wait(seconds: 3)
        #expect(world.served.count == (isDelivered ? 1 : 0) && world.disk.isEmpty == isDelivered)
        #expect(world.log.last?.contains("another cluster") != isDelivered)
    }

    @Test func `a write that was kept before any node responded goes only to the same addresses`() {
        world.setAll(.killed)
        world.restart()
        register("web", #","Check":{"TTL":"9s"}"#)
        world.states[2] = .up
        world.restart(given: 2..<3)
        world.put("check/pass/service:web")
        world.wait(seconds: 3)
        world.restart()
        #expect(deliveredPaths() == ["check/pass/service:web", "service/register"])
    }

    @Test func `a client with a lease learns why a node refuses it`() {
        world.registry = { _ in .native(-503, "the memory is full") }
        #expect(world.native(.register, "h").text.contains("the memory is full"))
        #expect(world.native(.renew, "h").response?.code == -503 && world.disk.isEmpty)
    }

    @Test(arguments: [true, false])
    func `an old write goes out with its age, or is dropped if the node would ignore that`(
        honoursAge: Bool
    ) {
        world.setAll(.killed)
        #expect(world.native(.cancel, "h").response?.code == 0)
        world.wait(seconds: 1_800)
        world.restart()
        world.wait(seconds: 1_802)
        world.honoursAge = honoursAge
        #expect(deliveredPaths().isEmpty != honoursAge)
        #expect(world.log.contains { $0.contains("for an hour") } != honoursAge)
        #expect(ages.allSatisfy { (3_602_000...3_604_000).contains($0) })
    }

    private var ages: [Int] {
        world.served.map { $0.headers[NodeStatement.ageHeader].flatMap { Int($0) } ?? 0 }
    }

    @Test func `a slow delivery does not make a registration look later than its deregistration`() {
        world.setAll(.killed)
        #expect(register("web").response?.isSuccess == true)
        world.wait(200 * TimeSpan.millisecond)
        world.setAll(.slow(TimeSpan.second))
        while !world.calls.values.contains(where: \.request.isWrite) {
            world.wait(100 * TimeSpan.millisecond)
        }
        #expect(world.put("service/deregister/web").response?.isSuccess == true)
        world.wait(seconds: 1)
        let first = world.now - ages[0] * TimeSpan.millisecond
        world.setAll(.up)
        world.wait(100 * TimeSpan.millisecond)
        #expect(ages.count == 2 && world.now - ages[1] * TimeSpan.millisecond > first)
    }

    @Test func `what the agent cannot do itself waits for nodes that pause`() {
        world.setAll(.frozen)
        let permanent = #"&metadata={"discovery.lease":"permanent"}"#
        func send() -> [AgentWorld.Exchange] {
            [
                world.get("/v1/health/service/unseen"), world.native(.set, "h"),
                world.put("service/maintenance/web?enable=true"),
                world.native(.register, "p\(world.now.nanoseconds)", permanent),
            ]
        }
        var exchanges = send()
        world.wait(seconds: 4)
        exchanges += send()
        world.wait(seconds: 4)
        #expect(exchanges.allSatisfy { $0.response == nil })
        world.setAll(.up)
        world.wait(seconds: 1)
        #expect(exchanges.allSatisfy { $0.response?.isSuccess == true })
    }

    @Test func `nothing is acknowledged that could not be kept, or that nobody would repeat`() {
        world.setAll(.killed)
        let command: Headers = ["User-Agent": CommandAgent.name]
        let refused = [
            world.native(.register, "h", #"&metadata={"discovery.lease":"permanent"}"#),
            world.native(.cancel, "h", headers: command), world.native(.set, "h"),
            world.native(.register, ""), world.put("service/register", #"{"Port":80}"#),
            world.put("check/update/c", #"{"Status":"unknown"}"#),
            world.put("service/maintenance/web?enable=true"),
        ]
        #expect(refused.allSatisfy { $0.response?.isUnable == true })
        world.isDiskFull = true
        #expect(register("web").response?.status == 503)
        #expect(world.log.last?.contains("the disk is full") == true && deliveredPaths().isEmpty)
    }

    @Test func `a write with a lease is kept in memory if the disk is full`() {
        (world.isDiskFull, world.registry) = (true, { _ in .native(0) })
        world.setAll(.killed)
        #expect(world.native(.cancel, "h").response?.code == 0)
        #expect(deliveredPaths() == [Route.cancel.path])
    }

    @Test func `the kept writes are bounded`() {
        world.setAll(.killed)
        let statuses = (0...DueWrites.countMax).map {
            world.put("service/deregister/s\($0)").response?.status
        }
        #expect(statuses.firstIndex(of: 503) == DueWrites.countMax)
    }

    @Test func `a permanent registration replaces a kept deregistration`() {
        world.registry = { .native($0.route == .cancel ? -500 : 0) }
        #expect(world.native(.cancel, "h").response?.code == 0)
        let permanent = world.native(.register, "h", #"&metadata={"discovery.lease":"permanent"}"#)
        #expect(permanent.response?.code == 0 && world.disk.isEmpty)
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
