import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Consul's nodes: their checks and maintenance, and the writes that name them.
    @Suite(.serialized, .alsoThroughForwarder) struct ConsulCatalogTests {
        private static let settings = NodeProcess.foreignProtocols + NodeProcess.allowsLoopback

        private func catalog(_ verb: String, _ body: String, at node: NodeProcess) throws {
            #expect(try node.send("PUT", "/v1/catalog/\(verb)", body).text == "true")
        }

        /// The addresses of `web` that take traffic. All protocols must agree on their number.
        private func up(at node: NodeProcess) throws -> [String] {
            let addresses = try node.get("/v1/health/service/web?passing").json.list
                .map { try $0["Service"]["Address"].string }
            let eureka = try node.get("/eureka/apps/WEB").text.ranges(of: "<status>UP<").count
            let dns = try DNSClient(node).ask("web.service.consul").answers.count
            return [eureka, dns] == [addresses.count, addresses.count] ? addresses : ["they differ"]
        }

        private func register(on machines: ClosedRange<UInt8>, at node: NodeProcess) throws {
            for source in machines {
                try node.agent("service/register", #"{"Name":"web","Port":80}"#, source: source)
            }
        }

        @Test func `a maintenance takes out the services of one machine, at all nodes`() throws {
            let group = try NodeGroup(["sh001", "sh001"], more: Self.settings)
            try group.waitUntilMet()
            let (one, other) = (try group[0], try group[1])
            try register(on: 2...2, at: one)
            #expect(try one.agent("maintenance?enable=true&reason=disk", source: 3).status == 200)
            try register(on: 3...3, at: one)
            #expect(try eventually { try other.hostnames("web").count == 2 })
            for node in [one, other] { #expect(try up(at: node) == ["127.0.0.2"]) }
            let checks = try other.send("GET", "/v1/agent/checks", source: 3).json
            #expect(try checks["_node_maintenance"]["Notes"].string == "disk")
            let why = try Command.run(
                ["why", "web", "web@127.0.0.3", "--env", "dev"], one)
            #expect(why.output.contains("its machine is in maintenance"))
            #expect(try !one.get("/eureka/apps").text.lowercased().contains("machines"))
            #expect(try !one.get("/eureka/apps/delta").text.lowercased().contains("machines"))
            #expect(try other.agent("maintenance?enable=false", source: 3).status == 200)
            #expect(try eventually { try up(at: one) == ["127.0.0.2", "127.0.0.3"] })
        }

        @Test func `a check of a machine counts for its services, and is its own`() throws {
            let node = try NodeProcess(Self.settings)
            try register(on: 2...3, at: node)
            try node.agent("check/register", #"{"Name":"disk","TTL":"2s"}"#, source: 2)
            #expect(try up(at: node) == ["127.0.0.3"])
            #expect(try node.agent("check/pass/disk", source: 3).status == 500)
            #expect(
                try eventually {
                    try node.agent("check/pass/disk", source: 2)
                    return try up(at: node).count == 2
                })
            #expect(try eventually { try up(at: node) == ["127.0.0.3"] })
            try node.agent("check/deregister/disk", source: 3)
            let health = try node.send(
                "GET", "/v1/agent/health/service/id/web?format=text", source: 2)
            #expect(health.status == 503 && health.text == "critical")
            try node.agent("check/deregister/disk", source: 2)
            #expect(try up(at: node).count == 2)
        }

        @Test func `a machine is not guessed behind a proxy, or in another zone`() throws {
            let group = try NodeGroup(["sh001", "sh002"], more: Self.settings)
            try group.waitUntilMet()
            try register(on: 2...2, at: group[0])
            #expect(try eventually { try group[1].hostnames("web").count == 1 })
            let (path, header) = (
                "maintenance?enable=true", ["X-Forwarded-For: 127.0.0.2, 192.0.2.1"]
            )
            #expect(try group[0].agent(path, source: 2, header).text.contains("trusted_proxies"))
            #expect(try group[1].agent(path, source: 2).text.contains("only in the zone sh001"))
            #expect(try up(at: group[0]) == ["127.0.0.2"])
        }

        @Test func `the catalog registers nodes, services and fixed checks`() throws {
            let node = try NodeProcess(Self.settings)
            for (name, status) in [("db1", "passing"), ("db2", "critical")] {
                let body = """
                    {"Node":"\(name)","Address":"192.0.2.\(name.suffix(1))",
                    "NodeMeta":{"n":"\(name)"},"Service":{"Service":"web","Port":80},"Checks":[
                    {"Name":"own","ServiceID":"web","Status":"passing"},
                    {"Name":"host","Status":"\(status)"}]}
                    """
                try catalog("register", body, at: node)
            }
            #expect(try up(at: node) == ["192.0.2.1"])
            let selected = try node.get("/v1/catalog/service/web?node-meta=n:db2").json.list
            #expect(try selected.map { try $0["Node"].string } == ["db2"])
            let checks = try node.get("/v1/health/node/db2").json.list
            #expect(try checks.map { try $0["CheckID"].string } == ["host", "own"])
            try catalog("deregister", #"{"Node":"db2","CheckID":"host"}"#, at: node)
            let failure =
                #"{"Node":"db1","SkipNodeUpdate":true,"Check":{"Name":"own","ServiceID":"web"}}"#
            try catalog("register", failure, at: node)
            #expect(try up(at: node) == ["192.0.2.2"])
            try catalog("deregister", #"{"Node":"db1","ServiceID":"web"}"#, at: node)
            #expect(try node.get("/v1/catalog/node/db1").json["Node"]["Meta"]["n"].string == "db1")
            try catalog("deregister", #"{"Node":"db2"}"#, at: node)
            #expect(try node.get("/v1/catalog/node/db2").text == "null")
            #expect(try node.hostnames("web") == [])
        }

        @Test func `the catalog reaches the service of an agent, and leaves its checks`() throws {
            let node = try NodeProcess(Self.settings)
            try node.agent(
                "service/register", #"{"Name":"web","Port":80,"Check":{"TTL":"1h"}}"#, source: 2)
            let head = #"{"Node":"127.0.0.2","Address":"127.0.0.2","#
            try catalog(
                "register", head + #""Service":{"Service":"web","Tags":["primary"]}}"#, at: node)
            #expect(
                try node.get("/v1/catalog/service/web?tag=primary").json[0]["ServicePort"].int == 80
            )
            let pass = #""Check":{"CheckID":"service:web","ServiceID":"web","Status":"passing"}}"#
            #expect(try node.send("PUT", "/v1/catalog/register", head + pass).status == 500)
            #expect(try up(at: node) == [])
            try node.agent("check/pass/service:web", source: 2)
            #expect(try up(at: node) == ["127.0.0.2"])
            try catalog("deregister", head + #""ServiceID":"web"}"#, at: node)
            #expect(try node.hostnames("web") == [])
        }

        @Test func `a service without an address moves with its node`() throws {
            let node = try NodeProcess(Self.settings)
            try catalog(
                "register",
                #"{"Node":"db","Address":"192.0.2.1","Service":{"Service":"web","Port":80}}"#,
                at: node)
            try catalog("register", #"{"Node":"db","Address":"192.0.2.2"}"#, at: node)
            #expect(try up(at: node) == ["192.0.2.2"])
        }

        @Test func `the machine of a node that has gone is reached by its name`() throws {
            let group = try NodeGroup(["sh001", "sh001", "sh001"], more: Self.settings)
            try group.waitUntilMet()
            let name = try group[1].get("/v1/agent/self").json["Config"]["NodeName"].string
            for id in ["a", "b"] {
                try group[1].agent("service/register", #"{"ID":"\#(id)","Name":"web"}"#)
            }
            #expect(try eventually { try group[0].hostnames("web").count == 2 })
            #expect(try group[1].stop() == .exited(0))
            #expect(
                try group[0].get("/v1/catalog/node/\(name)").json["Services"]["a"]["ID"].string
                    == "a")
            try catalog("deregister", #"{"Node":"\#(name)","ServiceID":"a"}"#, at: group[0])
            #expect(try group[0].hostnames("web") == ["b@127.0.0.1"])
            // A missed peer may know of further services.
            try group.kill(2)
            let whole = #"{"Node":"\#(name)"}"#
            #expect(
                try eventually {
                    try group[0].send("PUT", "/v1/catalog/deregister", whole).status == 503
                })
            #expect(try group[0].hostnames("web") == [])
        }

        @Test func `the nodes are the service consul, which no list of services has`() throws {
            let node = try NodeProcess(Self.settings)
            let entry = try node.get("/v1/health/service/consul?passing").json[0]
            let name = try node.get("/v1/agent/self").json["Config"]["NodeName"].string
            #expect(
                try entry["Node"]["Node"].string == name
                    && entry["Service"]["Port"].int == Int(node.port))
            #expect(try node.get("/v1/catalog/services").text == "{}")
        }

        @Test(arguments: [
            (
                #"{"Name":"a","Checks":[{"TTL":"1s"},{"TTL":"soon"}]}"#, 400,
                #"Checks[1].TTL must be like "10s""#
            ),
            (#"{"Name":"a","Tags":["b",3]}"#, 400, "Tags[1] must be a string, got 3"),
            (#"{"Name":"a","Check":{"CheckID":"serfHealth","TTL":"1h"}}"#, 500, "may have the ID"),
            (#"{"Nme":"a"}"#, 400, #""Nme" (Name?)"#),
            (
                #"{"Name":"a","Check":{"TTL":"1h","Staus":"passing"}}"#, 200,
                #""Check.Staus" (Status?)"#
            ),
            (#"{"Name":"a","Connect":{"SidecarService":{}}}"#, 500, "Connect is not supported"),
            (#"{"Name":"a","Check":{"TCP":"192.0.2.1:1","Interval":"1s"}}"#, 500, "checks.allow"),
        ])
        func `the log names a wrong field, and Spring gets a 5xx where Consul takes it`(
            body: String, status: Int, cause: String
        ) throws {
            let node = try NodeProcess(Self.settings)
            #expect(try node.agent("service/register", body).status == status)
            #expect(eventually { node.child.errors.text.replacing("\\", with: "").contains(cause) })
        }

        @Test func `a weight in Meta that is none leaves Weights in force`() throws {
            let node = try NodeProcess(Self.settings)
            try node.agent(
                "service/register", #"{"Name":"a","Meta":{"weight":"0"},"Weights":{"Passing":5}}"#)
            let service = try node.get("/v1/agent/service/a").json
            #expect(
                try service["Weights"]["Passing"].int == 5
                    && service["Meta"]["weight"].string == "0")
        }

        @Test func `a filter that takes too much work gets no part of the list`() throws {
            let node = try NodeProcess(Self.settings)
            let metadata = #"{"k":"\#(String(repeating: "a", count: 30_000))"}"#
            #expect(try node.register("a", [("metadata", metadata)]).code == 0)
            let target = "/v1/health/service/demo.app?filter=Service.Meta.k+matches+%60"
            #expect(try node.get(target + "a%60").json.list.count == 1)
            let reply = try node.get(target + "a%7B200%7Db%60")
            #expect(reply.status == 400 && reply.text.hasPrefix("the filter takes too much work"))
        }
    }
}
