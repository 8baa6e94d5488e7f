import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The bodies of Spring Cloud Consul and kratos follow their sources.
    @Suite(.serialized, .alsoThroughForwarder) struct ConsulAgentTests {
        private let node: NodeProcess

        init() throws {
            node = try NodeProcess(NodeProcess.foreignProtocols + NodeProcess.allowsLoopback)
        }

        private func register(_ body: String, source: UInt8 = 1, query: String = "") throws {
            let reply = try node.agent("service/register" + query, body, source: source)
            #expect(reply.status == 200 && reply.body.isEmpty, "\(reply.text)")
        }

        /// `NODE CHECK STATUS`. The machine of the node has its name, and is shown as 127.0.0.1.
        private func checks(_ name: String = "web") throws -> [String] {
            let own = try node.get("/v1/agent/self").json["Config"]["NodeName"].string
            return try node.get("/v1/health/checks/\(name)").json.list.map { check in
                try ["Node", "CheckID", "Status"].map { try check[$0].string }
                    .map { $0 == own ? "127.0.0.1" : $0 }.joined(separator: " ")
            }
        }

        private func passing(_ name: String = "web") throws -> [String] {
            try node.get("/v1/health/service/\(name)?passing").json.list.map {
                try $0["Service"]["Address"].string
            }
        }

        @Test func `replicas of Spring have one ID, and each heartbeat finds its own`() throws {
            let spring = """
                {"ID":"web-80","Name":"web","Tags":[],"Meta":{"secure":"false"},"Port":80,
                "Check":{"TTL":"30s","Header":{}}}
                """
            for source: UInt8 in [2, 3] { try register(spring, source: source) }
            #expect(
                try passing() == []
                    && node.hostnames("web") == ["web-80@127.0.0.2", "web-80@127.0.0.3"])
            #expect(try node.agent("check/pass/service:web-80?token=", source: 3).status == 200)
            #expect(
                try checks() == [
                    "127.0.0.2 service:web-80 critical", "127.0.0.3 service:web-80 passing",
                ])
            #expect(try node.agent("service/deregister/web-80", source: 4).status == 200)
            #expect(try node.send("GET", "/v1/agent/services", source: 4).text == "{}")
            #expect(
                try node.send("GET", "/v1/agent/services", source: 2).json["web-80"]["Port"]
                    .int == 80)
            for _ in 0..<2 {
                #expect(try node.agent("service/deregister/web-80", source: 2).status == 200)
            }
            #expect(try node.agent("check/fail/service:web-80", source: 2).status == 500)
            #expect(try node.agent("check/fail/service:web-80", source: 4).status == 500)
            #expect(try passing("WEB") == ["127.0.0.3"])
        }

        @Test func `a check keeps its ID when an update empties another`() throws {
            let declared = ["one", "two", "three"].map {
                #"{"CheckID":"\#($0)","TTL":"1h","Status":"passing"}"#
            }
            try register(
                #"{"Name":"web","Port":80,"Checks":[\#(declared.joined(separator: ","))]}"#)
            let host = try #require(node.hostnames("web").first)
            let form =
                "zone=sh001&env=dev&appid=web&hostname=\(host)"
                + "&metadata=%7B%22discovery.check%22:%22%22%7D"
            #expect(try node.post("/discovery/set", form).code == 0)
            #expect(try node.agent("check/pass/one").status == 500)
            #expect(try node.agent("check/fail/three").status == 200)
            #expect(try checks() == ["127.0.0.1 two passing", "127.0.0.1 three critical"])
        }

        @Test func `a service comes back as it was sent, and others see its endpoints`() throws {
            let kratos = #"""
                {"id":"a/b c","name":"web","tags":["version=v2","x","x","\"<\n"],
                "address":"10.0.0.1","port":90,
                "meta":{"x":"\u0000é"},"enable_tag_override":true,"Connect":null,"Later":1,
                "Check":{},
                "Weights":{"Passing":3,"Warning":2},"tagged_addresses":{
                "grpc":{"Address":"grpc://10.0.0.1:90","Port":90},
                "http":{"Address":"http://10.0.0.1:80"}}}
                """#
            try register(kratos)
            let service = try node.get("/v1/agent/service/a/b%20c").json
            #expect(
                try service["Tags"].list.map { try $0.string } == ["version=v2", "x", "x", "\"<\n"])
            #expect(try service["Meta"].keys == ["x"] && service["Meta"]["x"].string == "\0é")
            #expect(
                try service["Weights"]["Passing"].int == 3 && service["Weights"]["Warning"].int == 2
            )
            #expect(
                try service["ID"].string == "a/b c"
                    && service["TaggedAddresses"].keys == ["grpc", "http", "lan_ipv4", "wan_ipv4"])
            let native = try node.get(NodeProcess.fetch("web")).json["data"]["instances"]["sh001"][
                0]
            #expect(
                try native["addrs"].list.map { try $0.string } == [
                    "grpc://10.0.0.1:90", "http://10.0.0.1:80",
                ])
            #expect(
                try native["version"].string == "v2" && native["metadata"]["weight"].string == "30")
            try register(#"{"ID":"a/b c","Name":"moved","Address":"10.0.0.1"}"#)
            #expect(try passing() == [] && passing("moved") == ["10.0.0.1"])
        }

        /// The `consul` command sends the weight 1, where libraries send none.
        @Test func `the default weights of all clients are equal`() throws {
            func weights() throws -> [[Int]] {
                let services = try node.get("/v1/health/service/web").json.list.map {
                    try $0["Service"]
                }
                return try services.sorted { try $0["ID"].string < $1["ID"].string }.map {
                    service in
                    try ["Passing", "Warning"].map { try service["Weights"][$0].int }
                }
            }
            func registerNative(_ host: String, metadata: String) throws {
                let fields = [("appid", "web"), ("addrs", "http://h:1"), ("metadata", metadata)]
                #expect(try node.register(host, fields).code == 0)
            }
            try register(#"{"ID":"a","Name":"web","Weights":{"Passing":1,"Warning":1}}"#)
            try register(#"{"ID":"b","Name":"web"}"#)
            try registerNative("c", metadata: "{}")
            #expect(try weights() == [[1, 1], [1, 1], [1, 1]])
            let balance = try node.get("/discovery/balance?env=dev&appid=web&zone=sh001").json
            let shares = try balance["data"]["instances"].list.map { try $0["weight"].int }
            #expect(shares == [10, 10, 10])
            try registerNative("d", metadata: #"{"weight":"5"}"#)
            #expect(try weights() == [[10, 10], [10, 10], [10, 10], [5, 5]])
            try register(#"{"ID":"a","Name":"web","Weights":{"Passing":65535,"Warning":2}}"#)
            #expect(try weights().first == [655_350, 20])
            #expect(try node.cancel("d", [("appid", "web")]).code == 0)
            #expect(try weights() == [[65_535, 2], [1, 1], [1, 1]])
        }

        @Test func `reports and maintenance outlast a registration, and a TTL runs out`() throws {
            let body =
                #"{"Name":"web","Port":1,"Checks":[{"TTL":"1h","Status":"passing"},"#
                + #"{"TTL":"1h","CheckID":"b"}]}"#
            func states() throws -> [Substring] {
                try checks().compactMap { $0.split(separator: " ").last }
            }
            try register(body)
            #expect(try checks() == ["127.0.0.1 service:web:1 passing", "127.0.0.1 b critical"])
            #expect(
                try node.agent("check/update/b", #"{"Status":"warning","Output":"hot"}"#).status
                    == 200)
            #expect(try node.get("/v1/agent/checks").json["b"]["Output"].string == "hot")
            #expect(
                try passing() == [] && DNSClient(node).ask("web.service.consul").answers.count == 1)
            #expect(try node.agent("service/maintenance/web?enable=True&reason=disk").status == 200)
            try register(#"{"Name":"web","Port":1}"#)
            try node.agent("check/pass/b")
            #expect(try states() == ["passing", "passing", "critical"])
            #expect(
                try node.get("/v1/agent/checks").json["_service_maintenance:web"]["Notes"].string
                    == "disk")
            #expect(try DNSClient(node).ask("web.service.consul").code == 3)
            try register(#"{"Name":"web","Port":1}"#, query: "?replace-existing-checks=true")
            #expect(try states() == [] && passing() == ["127.0.0.1"])
            try node.agent(
                "check/register", #"{"Name":"c","ServiceID":"web","TTL":"2s","Status":"passing"}"#)
            #expect(try eventually { try states() == ["critical"] })
            #expect(
                try eventually {
                    try node.agent("check/pass/c").status == 200 && passing().count == 1
                })
            #expect(try node.agent("check/deregister/c").status == 200 && states() == [])
            #expect(try node.agent("service/maintenance/none?enable=true").status == 404)
        }

        @Test func `an HTTP check starts critical, and sends headers that no reader gets`() throws {
            let service = try CheckedService(status: 503)
            try register(
                """
                {"Name":"web","Port":1,"Checks":[{"TCP":":\(service.port)","Interval":"1s"},
                {"HTTP":"\(service.url)/up","Interval":"100ms","Method":"head",
                "Header":{"Authorization":["hush"],"Host":["web"]}}]}
                """)
            #expect(try passing() == [])
            #expect(eventually { !service.requests.isEmpty })
            let request = try #require(service.requests.first)
            #expect(
                request.hasPrefix("HEAD /up ") && request.contains("\r\nAuthorization: hush\r\n"))
            #expect(request.ranges(of: "Host: ").count == 1 && request.contains("Host: web\r\n"))
            service.answer(status: 200)
            #expect(try eventually { try passing() == ["127.0.0.1"] })
            let added = #"{"Name":"t","ServiceID":"web","TTL":"1h","Status":"passing"}"#
            #expect(try node.agent("check/register", added).status == 200)
            #expect(
                try node.agent("check/deregister/t").status == 200 && passing() == ["127.0.0.1"])
            service.answer(status: 429)
            #expect(try eventually { try checks().last == "127.0.0.1 service:web:2 warning" })
            service.answer(status: 503)
            let expected = ["127.0.0.1 service:web:1 passing", "127.0.0.1 service:web:2 critical"]
            #expect(try eventually { try checks() == expected })
            for path in ["/discovery/fetch/all", "/v1/health/service/web", "/eureka/apps"] {
                let text = try node.get(path).text
                #expect(
                    text.contains("web") && !text.contains("hush") && !text.contains("secret body"))
            }
        }

        @Test func `a critical service is removed after the longest time that its checks name`()
            throws
        {
            for (times, expected) in [
                (["1s"], "60s"), (["90s", "4m30s"], "270s"), (["1m", ""], "168h"),
            ] {
                let checks = times.map {
                    #"{"TTL":"1h","DeregisterCriticalServiceAfter":"\#($0)"}"#
                }
                try register(
                    #"{"Name":"web","Checks":[\#(checks.joined(separator: ","))]}"#,
                    query: "?replace-existing-checks")
                #expect(
                    try node.get(NodeProcess.fetch("web")).text.contains(
                        #""discovery.remove_after":"\#(expected)""#))
            }
        }

        @Test func `a wrong service is refused with its cause, logged, and changes nothing`() throws
        {
            let cases = [
                (#""Port":"80""#, "Port must be a number"),
                (#""Address":"0.0.0.0""#, "Invalid service address"),
                (#""Address":"a/b""#, "Invalid service address"),
                (#""ID":"a\nb""#, "control characters"),
                (#""Weights":{"Passing":0}"#, "Passing"),
                (#""Meta":{"discovery.lease":"5s"}"#, "Invalid Meta at"),
                (#""Connect":{"Native":true}"#, "no service mesh"),
                (#""Check":{"Args":["sh"]}"#, "Args is not supported"),
                (#""Check":{"HTTP":"http://a/"}"#, "Interval"),
                (#""Check":{"TTL":"1s","Interval":"1s"}"#, "either TTL"),
                (#""Check":{"TTL":"soon"}"#, "invalid duration"),
                (#""Tags":["\#(String(repeating: "a", count: 50_000))"]"#, "48000 bytes"),
                (
                    #""Check":{"HTTP":"http://a/","Interval":"1s","Method":"POST"}"#,
                    "checks.unsafe_methods"
                ),
                (
                    #""Check":{"HTTP":"http://a/","Interval":"1s","Header":{"A":["\r\n"]}}"#,
                    "cannot be sent"
                ),
                (#""Check":{"TCP":"127.0.0.1:\#(node.port)","Interval":"1s"}"#, "the node's own"),
                (#""Tags":"# + String(repeating: "[", count: 9_000), "the body"),
            ]
            for (member, cause) in cases {
                let reply = try node.agent("service/register", #"{"Name":"web",\#(member)}"#)
                #expect(reply.status >= 400 && reply.text.contains(cause), "\(reply.text)")
            }
            #expect(try node.agent("service/register", "{}").text.hasPrefix("Missing service name"))
            #expect(try node.get("/v1/catalog/services").text == "{}")
            #expect(
                eventually {
                    node.child.errors.text.contains("a write refused: Request decode failed")
                })
        }

        @Test func `a token writes its own apps, and another team cannot take its ID`() throws {
            let folder = try TemporaryFolder()
            // The SHA-256 of "abc".
            let hash = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
            try folder.write(
                "auth",
                "[a]\ntokens = [\"sha256:\(hash)\"]\nwrite = [\"dev/web\"]\n"
                    + "[others]\nwrite = [\"dev/x\"]"
            )
            let node = try NodeProcess(
                NodeProcess.foreignProtocols + "[cluster]\ntoken = \"0123456789abcdef\"\n"
                    + "[auth]\nmode = \"enforce\"\nfile = \"\(folder.path(of: "auth"))\"")
            let (web, token) = (#"{"Name":"web"}"#, ["X-Consul-Token: abc"])
            #expect(try node.agent("service/register", web).status == 403)
            #expect(try node.agent("service/register", web, token).status == 200)
            #expect(try node.agent("service/deregister/web").status == 403)
            #expect(try node.agent("service/maintenance/web?enable=1").status == 403)
            #expect(try node.agent("service/register", #"{"Name":"x","ID":"web"}"#).status == 200)
            #expect(try node.hostnames("web").count == 1)
            #expect(try node.agent("service/deregister/web", "", token).status == 200)
            #expect(try node.hostnames("web") == [] && node.hostnames("x").count == 1)
            // Eureka's clients send `x:abc` from their URL.
            let (status, basic) = (
                "/eureka/apps/WEB/none/status", ["Authorization: Basic eDphYmM="]
            )
            #expect(
                try node.eureka("e", app: "WEB").status == 403
                    && node.send("DELETE", status).status == 403)
            #expect(try node.send("DELETE", status, "", basic).status == 404)
        }

        @Test func `a client on the node's machine has the address that others know`() throws {
            let node = try NodeProcess(
                "[consul]\nenabled = true\n[cluster]\nadvertise = \"192.0.2.1:1\"")
            #expect(try node.agent("service/register", #"{"Name":"web"}"#).status == 200)
            #expect(try node.hostnames("web") == ["web@192.0.2.1"])
        }

        @Test func `a port of its own serves one protocol, and needs it enabled`() throws {
            let own = "enabled = true\nlisten = \"127.0.0.1:0\"\n"
            let node = try NodeProcess("[consul]\n\(own)[eureka]\n\(own)", loops: 2)
            for (name, statuses) in [("Consul", [200, 404, 404]), ("Eureka", [404, 200, 404])] {
                let client = try HTTPClient(port: node.port(of: name))
                let paths = ["/v1/status/leader", "/eureka/apps", "/discovery/nodes"]
                #expect(
                    try paths.map { try client.exchange(HTTPRequest.get($0)).status } == statuses)
            }
            #expect(
                try node.reload("[consul]\nlisten = \"127.0.0.1:0\"").contains(
                    "while consul.enabled is false"))
            #expect(try node.reload("[consul]\n\(own)").contains("after a restart: eureka.listen"))
        }
    }
}
