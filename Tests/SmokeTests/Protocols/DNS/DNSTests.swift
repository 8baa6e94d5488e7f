import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    @Suite(.serialized) struct DNSTests {
        private static let name = "demo.app.app.discovery"
        private let node: NodeProcess
        private let dns: DNSClient

        init() throws {
            node = try NodeProcess(NodeProcess.foreignProtocols, loops: 2)
            dns = try DNSClient(node)
        }

        private func register(_ host: String, _ addrs: String, _ fields: (String, String)...) throws
        {
            #expect(try node.register(host, [("addrs", addrs)] + fields).code == 0)
        }

        @Test func `type, scheme, zone and env choose the records`() throws {
            try register(
                "a", "http://10.0.0.1:80,grpc://10.0.0.1:90", ("metadata", #"{"weight":"30"}"#))
            try register("b", "http://[::2]:81")
            try register("c", "http://10.0.0.1:82")
            try register("far", "http://10.0.0.3:80", ("zone", "SH002"))
            try register(
                "uat", "http://none.app.discovery:80", ("env", "uat"), ("appid", "Demo.App"))
            try register("waiting", "http://10.0.0.4:80", ("status", "2"))
            #expect(try dns.ask("DeMo.aPP.App.DISCOVERY").answers == ["10.0.0.1"])
            #expect(try dns.ask(Self.name, .aaaa).answers == ["0:0:0:0:0:0:0:2"])
            let (four, six) = (
                "0a000001.addr.discovery.", String(repeating: "0", count: 31) + "2.addr.discovery."
            )
            let services = try dns.ask(Self.name, .srv)
            #expect(
                services.answers == [
                    "0 21845 81 \(six)", "0 21845 82 \(four)", "0 65535 80 \(four)",
                ])
            #expect(services.additions == ["\(six) 0:0:0:0:0:0:0:2", "\(four) 10.0.0.1"])
            #expect(try dns.ask("_grpc._tcp.\(Self.name)", .srv).answers == ["0 65535 90 \(four)"])
            #expect(
                try dns.ask(four).answers == ["10.0.0.1"] && dns.ask(six, .aaaa).answers.count == 1)
            #expect(try dns.ask("demo.app.app.sh002.zone.discovery").answers == ["10.0.0.3"])
            #expect(
                try dns.ask("demo.app.app.sh001.zone.uat.env.discovery").answers == [
                    "none.app.discovery."
                ])
            #expect(try node.metric("discovery_requests_total", ["route": "dns", "code": "0"]) > 5)
        }

        @Test func `the first record is drawn by weight`() throws {
            try register("a", "http://10.0.0.1:80", ("metadata", #"{"weight":"90"}"#))
            try register("b", "http://10.0.0.2:80")
            let count = try (0..<600).count { _ in try dns.ask(Self.name).first == "10.0.0.2" }
            // 60 are expected, and the bounds are six standard deviations away.
            #expect((16...104).contains(count))
        }

        @Test func `a name without such records differs from none, and from a foreign one`() throws
        {
            try register("a", "http://10.0.0.1:80")
            let cases: [(String, DNSClient.Kind, Int)] = [
                (Self.name, .aaaa, 0), (Self.name, .text, 0), ("_grpc._tcp.\(Self.name)", .srv, 0),
                ("_tcp.\(Self.name)", .a, 0), ("app.discovery", .a, 0),
                ("uat.env.discovery", .a, 0),
                ("service.consul", .a, 0), ("service.sh001.dc.consul", .a, 0),
                ("sh001.dc.consul", .a, 0), ("none.app.discovery", .a, 3),
                ("0a.addr.discovery", .a, 3),
                ("app.app.discovery", .a, 0), ("app.service.consul", .a, 0),
                ("_tcp.sh001.consul", .a, 0), ("0.1.node.consul", .a, 0), ("x.node.consul", .a, 3),
                ("other.discovery", .a, 3), ("red.demo.app.service.consul", .a, 3),
                ("example.com", .a, 5),
                ("discovery", .transfer, 5),
            ]
            for (name, kind, code) in cases {
                let response = try dns.ask(name, kind)
                #expect(response.code == code && response.answers == [], "\(name)")
                #expect(response.authorities == (code == 5 ? [] : ["SOA"]), "\(name)")
            }
            #expect(try dns.ask("discovery", .soa).answers == ["SOA"])
        }

        @Test func `Consul's names have tags, data centres and plain weights`() throws {
            let body =
                #"{"Name":"Web","Address":"10.0.0.1","Port":80,"Tags":["v1.2"],"#
                + #""Weights":{"Passing":3}}"#
            #expect(try node.agent("service/register", body).status == 200)
            #expect(
                try node.agent("service/register", #"{"Name":"bare"}"#, source: 9).status == 200)
            let names = [
                "web.service", "V1.2.web.service", "web.service.sh001", "web.service.sh001.dc",
                "_web._tcp",
                "_web._tcp.service.sh001",
            ]
            for name in names {
                #expect(
                    try dns.ask("\(name).consul", .srv).answers == ["1 3 80 0a000001.addr.consul."],
                    "\(name)")
            }
            #expect(try dns.ask("web.service.sh002.consul").code == 3)
            #expect(try dns.ask("0a000001.addr.sh001.consul").answers == ["10.0.0.1"])
            #expect(try dns.ask("bare.service.consul").answers == ["127.0.0.9"])
            _ = try node.reload("[dns]\nlisten = \"127.0.0.1:0\"\ndomain = \"sd.internal.\"")
            #expect(try eventually { try dns.ask("web.service.consul").code == 5 })
            #expect(try dns.ask("web.app.sd.internal").answers == ["10.0.0.1"])
        }

        /// Defect: with the zone's own primary down, its tag led to that of another zone.
        @Test func `a tag chooses among the instances that Consul's API lists`() throws {
            let primary = ("metadata", #"{"primary":""}"#)
            try register("a", "http://10.0.0.1:80", primary, ("status", "2"))
            try register("b", "http://10.0.0.2:80")
            try register("c", "http://10.0.0.3:80", primary, ("zone", "sh002"))
            #expect(try dns.ask("primary.demo.app.service.consul").code == 3)
            #expect(try dns.ask("primary.demo.app.service.sh002.consul").answers == ["10.0.0.3"])
            #expect(try node.cancel("b").code == 0)
            #expect(try dns.ask("primary.demo.app.service.consul").answers == ["10.0.0.3"])
        }

        @Test func `the nodes are the name servers, and the service consul`() throws {
            let servers = try dns.ask("discovery", .ns)
            #expect(servers.answers == ["ns.discovery."])
            #expect(servers.additions == ["ns.discovery. 127.0.0.1"])
            let nodes = try node.get(NodeProcess.fetch("infra.discovery")).json["data"]["instances"]
            let host = try nodes["sh001"][0]["hostname"].string
            for name in ["ns", "consul.service", "\(host).node", "127.0.0.1.node.sh001"] {
                #expect(try dns.ask("\(name).consul").answers == ["127.0.0.1"], "\(name)")
            }
            #expect(
                try dns.ask("_consul._tcp.consul", .srv).answers == [
                    "1 1 \(node.port) 7f000001.addr.consul."
                ])
        }

        @Test func `host names give their addresses, through aliases too, and circles end`() throws
        {
            let hosts = [
                ("demo.app", "10.0.0.1"), ("demo.app", "one.service.consul"),
                ("one", "TWO.app.discovery."), ("two", "localhost"), ("two", "one.service.consul"),
                ("loop", "loop.app.discovery"),
            ]
            for (app, host) in hosts { try register(host, "http://\(host):80", ("appid", app)) }
            // A busy machine may need longer for the name than a query waits.
            #expect(try eventually { try dns.ask(Self.name).answers == ["10.0.0.1", "127.0.0.1"] })
            let services = try dns.ask("one.service.consul", .srv)
            #expect(services.answers == ["1 1 80 two.app.discovery."])
            #expect(services.additions.contains("two.app.discovery. 127.0.0.1"))
            let socket = try dns.connect()
            socket.send(DNSClient.framed(DNSClient.query("one.app.discovery")))
            #expect(try DNSClient.response(on: socket).answers == ["127.0.0.1"])
            #expect(try dns.ask("loop.app.discovery").answers == ["loop.app.discovery."])
            #expect(try dns.ask("_http._tcp.loop.app.discovery").answers == [])
            #expect(try dns.ask("localhost").code == 5)
            _ = try node.reload(NodeProcess.foreignProtocols + "resolve_hosts = false")
            #expect(try eventually { try dns.ask(Self.name).answers == ["10.0.0.1"] })
        }

        @Test func `a response has the whole records that fit, and says if any is left out`() throws
        {
            for host in 1...100 { try register("h\(host)", "http://10.0.0.\(host):80") }
            for (size, limit): (UInt16?, Int) in [
                (nil, 512), (100, 512), (800, 800), (1_500, 1_500),
            ] {
                let response = try dns.ask(Self.name, size: size)
                #expect(response.isTruncated && (limit - 15...limit).contains(response.bytes.count))
            }
            #expect(try dns.ask(Self.name, .any, size: 65_535).answers.count == 100)
            let sample = try dns.ask("demo.app.service.consul", .srv)
            #expect(!sample.isTruncated && sample.additions.count == sample.answers.count)
            #expect(sample.answers.count > 3)
            _ = try node.reload(NodeProcess.foreignProtocols + "consul_truncate = true")
            #expect(try eventually { try dns.ask("demo.app.service.consul").isTruncated })
            let socket = try dns.connect()
            let frames = [DNSClient.Kind.a, .srv].flatMap {
                DNSClient.framed(DNSClient.query(Self.name, $0))
            }
            socket.send(Array(frames.prefix(1)))
            socket.send(Array(frames.dropFirst()))
            for additions in [0, 100] {
                let response = try DNSClient.response(on: socket)
                #expect(!response.isTruncated && Set(response.answers).count == 100)
                #expect(response.additions.count == additions)
            }
        }

        @Test
        func `bad messages get DNS's errors or nothing, and idle connections lock nobody out`()
            throws
        {
            let query = DNSClient.query("discovery", size: 512)
            func changed(_ place: Int, to value: UInt8) -> [UInt8] {
                Array(query[..<place]) + [value] + query[(place + 1)...]
            }
            #expect(
                try dns.exchange([[1, 2, 3], changed(2, to: 0x80), changed(2, to: 0x28)]).code == 4)
            for message in [changed(5, to: 2), changed(12, to: 0xC0), Array(query.dropLast())] {
                #expect(try dns.exchange([message]).code == 1)
            }
            #expect(try dns.exchange([changed(query.count - 5, to: 1)]).bytes.suffix(6).first == 1)
            let empty = Array(changed(5, to: 0)[..<12] + query.suffix(11))
            for refused in [changed(2, to: 0x28), empty] {
                #expect(try dns.exchange([refused]).bytes.suffix(11).starts(with: [0, 0, 41]))
            }
            #expect(try dns.exchange([changed(3, to: 0x10)]).bytes[3] == 0x10)
            let signed = try dns.exchange([changed(query.count - 4, to: 0x80)])
            #expect(signed.bytes.suffix(4).first == 0x80)
            let idle = try (0..<140).map { _ in try dns.connect() }
            let (socket, long) = (try dns.connect(), try dns.connect())
            socket.send(DNSClient.framed(query))
            #expect(try DNSClient.response(on: socket).code == 0)
            long.send([0xFF, 0xFF])
            for closed in [idle[0], long] {
                #expect(closed.isReadable(within: 5_000) && closed.receiveSome() == nil)
            }
        }

        @Test func `a node that is not ready fails, and denied apps do not exist`() throws {
            let starting = try NodeProcess("enableprotect = true\n" + NodeProcess.foreignProtocols)
            #expect(try DNSClient(starting).ask(Self.name).code == 2)
            #expect(try starting.get("/eureka/apps").status == 503)
            #expect(try starting.agent("service/deregister/web").status == 503)
            #expect(try starting.agent("check/pass/service:web").status == 500)
            let folder = try TemporaryFolder()
            try folder.write(
                "auth", "[a]\naddresses = [\"127.0.0.1\"]\nwrite = [\"dev/*\"]\nread = []")
            let guarded = try NodeProcess(
                NodeProcess.foreignProtocols + "[cluster]\ntoken = \"0123456789abcdef\"\n"
                    + "[auth]\nmode = \"enforce\"\nfile = \"\(folder.path(of: "auth"))\"")
            #expect(try guarded.register("a").code == 0)
            #expect(try DNSClient(guarded).ask(Self.name).answers == ["10.0.0.1"])
            #expect(try DNSClient(guarded).ask(Self.name, source: 2).code == 3)
            #expect(
                try guarded.get("/eureka/apps", ["Authorization: Basic eDpvbGQ="]).status == 403)
            for path in ["apps", "apps/delta", "instances/a", "vips/demo.app"] {
                #expect(try guarded.get("/eureka/\(path)").text.contains("DEMO.APP"))
                #expect(
                    try !guarded.send("GET", "/eureka/\(path)", source: 2).text.contains("DEMO.APP")
                )
            }
        }
    }
}
