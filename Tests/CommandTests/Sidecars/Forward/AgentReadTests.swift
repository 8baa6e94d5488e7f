import DiscoveryCore
import DiscoveryHTTP
import DiscoveryPlatform
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCommands

struct AgentReadTests {
    private let world = AgentWorld()
    private let pay = "/v1/health/service/pay"

    init() { world.registry = { _ in .consul(index: 10) } }

    private func polls(_ apps: String) -> AgentWorld.Exchange {
        world.get("/discovery/polls?env=dev&hostname=\(world.now.nanoseconds)&\(apps)")
    }

    @Test(arguments: [AgentWorld.NodeState.killed, .frozen])
    func `the first request of an outage waits under 3 s, and later ones not at all`(
        state: AgentWorld.NodeState
    ) {
        world.get(pay)
        world.wait(seconds: 7)
        world.setAll(state)
        let first = world.get(pay)
        world.wait(2_800 * TimeSpan.millisecond)
        #expect(first.response?.index == 10 && first.age != nil && world.get(pay).age == "9")
        world.setAll(.up)
        world.wait(seconds: 2)
        #expect(world.get(pay).age == nil && world.log.count == 2)
    }

    @Test func `one frozen node is no outage, and its calls go to the other`() {
        world.states = [.frozen, .up]
        let read = world.get(pay)
        world.wait(seconds: 3)
        #expect(read.response?.index == 10 && read.age == nil && world.log.isEmpty)
        #expect(world.get(pay).response != nil)
    }

    @Test func `the first address stays in use although the second responds sooner`() {
        world.states[0] = .slow(300 * TimeSpan.millisecond)
        world.restart()
        world.wait(seconds: 2)
        world.get(pay)
        #expect(world.calls.values.map(\.node) == [0])
    }

    @Test func `a key leaves out only what cannot change the list`() {
        world.get(pay + "?passing&tag=blue")
        world.setAll(.killed)
        for query in [
            "stale&tag=blue&wait=1s&passing=&near=_agent", "tag=Blue&passing=true&ns=default",
        ] {
            #expect(world.get(pay + "?" + query).response?.index == 10)
        }
        let others = [
            world.get(pay + "?passing"), world.get(pay + "?passing&tag=blue&new=1"),
            world.get(pay + "?passing&tag=blue", ["X-Consul-Token": "t"]),
            world.get(pay + "?passing=false&tag=blue"),
            world.get(pay + "?passing&tag=blue", ["User-Agent": CommandAgent.name]),
        ]
        #expect(others.allSatisfy { $0.response?.status == 503 })
    }

    @Test(arguments: [(9, 200, 0), (10, 200, 5), (11, 503, 5)])
    func `a blocking query never gets an older list`(index: Int, status: Int, seconds: Int) {
        world.get(pay)
        world.setAll(.killed)
        let query = world.get(pay + "?index=\(index)&wait=5s")
        world.wait(max(.zero, seconds * TimeSpan.second - 200 * TimeSpan.millisecond))
        #expect((query.response == nil) == (seconds > 0))
        world.wait(200 * TimeSpan.millisecond)
        #expect(query.response?.status == status)
    }

    @Test func `a refusal deletes the list, also that of a refresh`() {
        world.get(pay)
        world.registry = { _ in AgentResponse(status: 403) }
        world.wait(seconds: 32)
        world.setAll(.killed)
        #expect(world.get(pay).response?.status == 503)
    }

    @Test func `a list is refreshed every 30 s for an hour, with its index`() {
        world.get(pay)
        world.wait(seconds: 7_200)
        let refreshes = world.served.dropFirst()
        #expect((115...120).contains(refreshes.count))
        #expect(
            refreshes.allSatisfy {
                $0.consulIndex == 10 && $0.headers["User-Agent"] == CommandAgent.name
            })
        world.setAll(.killed)
        #expect(Int(world.get(pay).age ?? "") ?? 0 >= 3_600)
    }

    @Test func `a later list replaces an earlier one, also an empty one just after an outage`() {
        world.get(pay)
        world.setAll(.killed)
        world.get(pay)
        world.setAll(.up)
        world.registry = { _ in .consul(index: 2, "[]") }
        world.wait(seconds: 2)
        #expect(world.get(pay).text == "[]")
        world.setAll(.killed)
        #expect(world.get(pay).text == "[]")
    }

    @Test(arguments: [AgentWorld.NodeState.proxy(404), .proxy(500), .waiting])
    func `a remembered list is better than an error that is not a node's`(
        state: AgentWorld.NodeState
    ) {
        world.get(pay)
        world.setAll(state)
        #expect(world.get(pay).response?.index == 10)
        #expect(world.get(pay + "/unseen").response?.isSuccess == false)
        #expect(world.get("/eureka/apps/delta").response?.status == 503)
    }

    @Test(arguments: [200, 403])
    func `a proxy's own page is passed on, and erases no list`(status: Int) {
        world.get(pay)
        world.setAll(.proxy(status))
        #expect(world.get(pay).text == "proxy")
        world.wait(seconds: 40)
        world.setAll(.killed)
        #expect(world.get(pay).response?.index == 10 && world.log.count == 1)
    }

    @Test(arguments: [AgentWorld.NodeState.up, .bilibili])
    func `a list that a bilibili node has served since is forgotten`(state: AgentWorld.NodeState) {
        let (fetch, app) = ("/discovery/fetch?env=dev&appid=a&status=1", AgentResponse.app(10))
        world.registry = { _ in .native(0, data: [SharedBody(app)]).stating(.app("a", 10)) }
        world.get(fetch)
        world.setAll(state)
        #expect(world.get(fetch).response?.code == 0)
        world.setAll(.killed)
        #expect(world.get(fetch).text.contains(app) == (state == .up))
    }

    @Test(arguments: [false, true])
    func `another address gets a list unless it depends on the caller`(depends: Bool) {
        world.get(pay, ["X-Forwarded-For": "10.9.0.2"])
        world.dependsOnCaller = depends
        world.get(pay)
        world.setAll(.killed)
        #expect(world.get(pay).response?.index == 10)
        #expect(world.get(pay, ["X-Forwarded-For": "10.9.0.3"]).response?.isSuccess == !depends)
    }

    @Test func `the lists of another token are read again`() {
        world.get(pay)
        world.setAll(.killed)
        world.agent.lists.noteNewToken(at: world.now)
        #expect(world.get(pay).response?.status == 503)
        world.setAll(.up)
        world.wait(seconds: 3)
        world.setAll(.killed)
        #expect(world.get(pay).response?.index == 10)
    }

    @Test(arguments: [
        ("consistent", "", false), ("stale&max_stale=2s", "", false), ("max_stale=1m", "", true),
        ("cached", "max-age=2", false), ("cached", "max-age=2, stale-if-error=60", true),
        ("stale", "no-cache, max-age=0", true),
    ])
    func `a read that demands fresh data gets no old list`(
        query: String, control: String, isServed: Bool
    ) {
        world.get(pay)
        world.setAll(.killed)
        world.wait(seconds: 5)
        let response = world.get("\(pay)?\(query)", ["Cache-Control": control]).response
        #expect(response?.status == (isServed ? 200 : 503))
        #expect(response?.headers["X-Consul-LastContact"] == (isServed ? "5000" : nil))
    }

    @Test func `a client that varies a parameter causes a bounded number of refreshes`() {
        for number in 0..<3_000 { world.get("\(pay)?_=\(number)") }
        world.wait(seconds: 40)
        #expect((3_070...3_770).contains(world.served.count))
    }

    @Test func `a node that responds only to probes is left when a client gives up`() {
        world.registry = { _ in nil }
        let first = world.get(pay)
        world.wait(seconds: 3)
        world.leave(first)
        world.get(pay)
        #expect(world.calls.values.map(\.node) == [1])
    }

    @Test func `a read that hangs although probes get through gets the remembered list`() {
        world.get(pay)
        world.registry = { _ in nil }
        let (known, unseen) = (world.get(pay), world.get(pay + "/unseen"))
        world.wait(seconds: 4)
        #expect(known.response?.index == 10 && unseen.response == nil && world.log.isEmpty)
    }

    @Test func `the oldest lists make room`() {
        world.registry = { _ in .consul(index: 10, String(repeating: "x", count: 1 << 20)) }
        for number in 0..<70 {
            world.get("\(pay)\(number)")
            world.wait(100 * TimeSpan.millisecond)
        }
        world.setAll(.killed)
        #expect([0, 69].map { world.get("\(pay)\($0)").response?.status } == [503, 200])
    }

    // MARK: Native polls

    @Test func `each app of a poll is remembered whole, without its cursor`() throws {
        let cart = AgentResponse.app(7, more: #""cursor":"c-1","#)
        world.registry = { _ in
            .polls(#""cart":\#(cart),"pay":\#(AgentResponse.app(5))"#).stating(
                .app("cart", 7), .app("pay", 5))
        }
        _ = polls("appid=pay&latest_timestamp=0&appid=cart&latest_timestamp=0")
        world.registry = { _ in .polls(#""cart":{"base":"c-1","latest_timestamp":8}"#) }
        _ = polls("appid=cart&latest_timestamp=7&cursor=c-1")
        world.setAll(.killed)
        let text = polls(
            "appid=unseen&appid=cart&appid=infra.discovery&appid=pay&latest_timestamp=0,0,0,5"
        ).text
        let data = try JSONTree.read(text.utf8.span, "the response")["data"]
        #expect(data.members.map(\.name) == ["cart", "infra.discovery"])
        #expect(text.contains(AgentResponse.app(7)) && text.contains("http://127.0.0.1:7171"))
        let ahead = polls("appid=cart&latest_timestamp=8")
        world.wait(seconds: 29)
        #expect(ahead.response == nil)
        world.wait(seconds: 1)
        #expect(ahead.response?.code == -304)
    }

    @Test(arguments: [(0, 2), (640 << 10, 11)])
    func `a list is read again soon after a client's delta, and a large one later`(
        padding: Int, seconds: Int
    ) {
        let remark = #""remark":"\#(String(repeating: "x", count: padding))","#
        var latest: Int64 = 7
        world.registry = { request in
            let app = AgentResponse.app(latest, more: remark)
            if request.route == .poll {
                return .native(0, data: [SharedBody(app)]).stating(.app("cart", latest))
            }
            return request.query["cursor"] == nil
                ? .polls(#""cart":\#(app)"#).stating(.app("cart", latest))
                : .polls(#""cart":{"base":"c-1","latest_timestamp":\#(latest)}"#)
        }
        _ = polls("appid=cart&latest_timestamp=0")
        latest = 8
        _ = polls("appid=cart&latest_timestamp=7&cursor=c-1")
        world.wait(seconds: seconds - 2)
        #expect(world.served.count == 2)
        world.wait(seconds: 2)
        world.setAll(.killed)
        #expect(polls("appid=cart&latest_timestamp=0").text.contains(#""latest_timestamp":8"#))
    }

    @Test(arguments: ["blademaster", "curl"])
    func `a refresh finds a change in the client's form, and an app that is gone`(agent: String) {
        let target = "/discovery/polls?env=dev&appid=pay&latest_timestamp=0"
        var latest: Int64? = 5
        world.registry = { request in
            guard let latest else {
                return request.route == .poll
                    ? .native(-404).stating(.app("pay", 0, .missing)) : .native(-304)
            }
            let isPlain = request.route == .poll || agent == "curl"
            let app = AgentResponse.app(latest, more: isPlain ? #""scheduler":{},"# : "")
            let response: AgentResponse =
                request.route == .poll
                ? .native(0, data: [SharedBody(app)]) : .polls(#""pay":\#(app)"#)
            return response.stating(.app("pay", latest))
        }
        world.get(target, ["User-Agent": agent])
        for next in [6, nil] as [Int64?] {
            latest = next
            world.setAll(.up)
            world.wait(seconds: 100)
            world.setAll(.killed)
            let text = world.get(target, ["User-Agent": agent]).text
            #expect(text.contains(#""latest_timestamp":6"#) == (next != nil))
            #expect(text.contains("scheduler") == (next != nil && agent == "curl"))
        }
    }

    @Test func `an empty list of any length is no news`() {
        let remark = String(repeating: "x", count: 300)
        let empty = #""pay":{"instances":{},"scheduler":"\#(remark)","latest_timestamp":5}"#
        world.registry = { _ in .polls(empty).stating(.app("pay", 5, .empty)) }
        _ = polls("appid=pay&latest_timestamp=0")
        world.setAll(.killed)
        #expect(polls("appid=pay&latest_timestamp=0").response == nil)
        #expect(polls("appid=pay,infra.discovery&latest_timestamp=0,0").text.contains(remark))
    }

    @Test func `the lists that do not fit into the statement are remembered too`() {
        let names = (0..<300).map { "a-rather-long-name-\($0)" }
        var response = AgentResponse.polls(
            names.map { #""\#($0)":\#(AgentResponse.app(5))"# }.joined(separator: ",")
        ).stating()
        response.statement?.lists = names.map { .app($0, 5) }
        world.registry = { _ in response }
        _ = polls(names.map { "appid=\($0)&latest_timestamp=0" }.joined(separator: "&"))
        world.setAll(.killed)
        #expect(polls("appid=\(names[299])&latest_timestamp=0").text.contains(AgentResponse.app(5)))
    }

    @Test func `a polled list is cut out of its response only when it is needed`() throws {
        let query = "appid=pay,cart&latest_timestamp=0,0"
        for version: Int64 in [5, 6] {
            let app = AgentResponse.app(version)
            world.registry = { _ in
                .polls(#""cart":\#(app),"pay":\#(app)"#)
                    .stating(.app("cart", version), .app("pay", version))
            }
            _ = polls(query)
        }
        let keys = AgentRequest(.get, "/discovery/polls?env=dev&" + query).kind.keys
        #expect(keys.map { world.agent.lists[$0]?.version } == [nil, nil])
        #expect(world.agent.lists.takeChanges().map(\.list?.version) == [6, 6])
    }

    @Test func `a poll beyond a node's limit is only passed on, and displaces no list`() {
        world.get(pay)
        world.setAll(.killed)
        let (apps, stamps) = ((0...1_000).map { "a\($0)" }, Array(repeating: "0", count: 1_001))
        let query =
            "appid=\(apps.joined(separator: ","))&latest_timestamp=\(stamps.joined(separator: ","))"
        #expect(AgentRequest(.get, "/discovery/polls?env=dev&" + query).kind.keys.isEmpty)
        #expect(polls(query).response?.code == -503 && world.get(pay).response?.index == 10)
    }

    @Test func `a statement stays small, and says that it lacks lists`() {
        var statement = NodeStatement(ClusterIdentity(env: "d&v", name: "sh op"), zone: "z=1")
        statement.lists = (0..<1_000).map { .app("a:&\u{E4}\($0)", .max) }
        let read = NodeStatement(text: statement.text)
        #expect(statement.text.utf8.count < 3_500 && read.hasMoreLists && read.zone == "z=1")
        #expect(read.cluster == statement.cluster && read.lists.count > 50)
        #expect(
            zip(read.lists, statement.lists).allSatisfy { $0.app == $1.app && $0.version == .max })
    }

    @Test func `a slow list reaches a poll with a short hold`() {
        world.registry = { _ in .polls(#""pay":\#(AgentResponse.app(5))"#) }
        world.setAll(.slow(800 * TimeSpan.millisecond))
        let poll = world.get(
            "/discovery/polls?env=dev&appid=pay&latest_timestamp=0",
            ["x1-bmspy-timeout": "100"])
        world.wait(seconds: 1)
        #expect(poll.response?.code == 0)
    }

    @Test func `a client that joins its apps gets all of them or an error`() {
        world.registry = { _ in
            .polls(#""pay":\#(AgentResponse.app(5))"#).stating(
                .app("pay", 5), .app("gone", 0, .missing))
        }
        _ = polls("appid=pay,gone&latest_timestamp=0,0")
        world.setAll(.killed)
        #expect(polls("appid=pay,unseen&latest_timestamp=0,0").response?.code == -503)
        #expect(polls("appid=pay,gone&latest_timestamp=0,0").text.contains(AgentResponse.app(5)))
    }

    @Test func `a poll at a frozen node ends before the library gives up`() {
        world.registry = { _ in nil }
        let poll = world.get(
            "/discovery/polls?env=dev&appid=infra.discovery&latest_timestamp=5",
            ["x1-bmspy-timeout": "9000"])
        world.setAll(.frozen)
        world.wait(seconds: 9)
        #expect(poll.response == nil && world.calls.count == 1)
        world.wait(900 * TimeSpan.millisecond)
        #expect(poll.response?.code == -304)
    }

    @Test(arguments: ["", "{", #"{"a"#, #"{"a":"\"#, #"{"a":{"b":[}"#, "{,:}", "]"])
    func `malformed JSON has an outline without lists`(text: String) {
        #expect(JSONOutline(Array(text.utf8), depth: 3)["data"] == nil)
    }

    // MARK: Eureka

    @Test func `a delta does not wait for nodes that hang`() {
        world.setAll(.frozen)
        world.get(pay)
        world.wait(seconds: 3)
        #expect(world.get("/eureka/apps/delta").response?.status == 503)
    }

    @Test func `all apps are read again only after a delta has changed, and once more by clients`()
    {
        var version: Int64 = 1
        world.registry = { _ in
            let start = "<versions__delta>\(version)</versions__delta><apps__hashcode>UP_1_<"
            return AgentResponse(body: SharedBody(start)).stating(.init(version: version, .filled))
        }
        world.get("/eureka/v2/apps/")
        world.wait(seconds: 70)
        version = 2
        world.wait(seconds: 30)
        #expect(
            world.served.dropFirst().map(\.path) == Array(repeating: "/eureka/apps/delta", count: 3)
                + ["/eureka/apps"])
        world.setAll(.killed)
        #expect(world.get("/eureka/apps/delta").response?.status == 503)
        #expect(world.get("/eureka/apps", ["Accept": "application/json"]).response?.status == 503)
        #expect(world.get("/eureka/apps").text.hasPrefix("<versions__delta>2<"))
        world.setAll(.up)
        for (seconds, isSpoilt) in [(200, false), (30, false), (30, true), (60, true), (30, false)]
        {
            world.wait(seconds: seconds)
            #expect(world.get("/eureka/apps/delta").text.contains(">UP_1_<") != isSpoilt)
        }
    }
}
