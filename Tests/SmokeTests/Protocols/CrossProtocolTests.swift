import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    /// One instance from each protocol that registers, on three nodes with stores.
    @Suite(.serialized) struct CrossProtocolTests {
        private let folder: TemporaryFolder
        private let group: NodeGroup

        init() throws {
            let folder = try TemporaryFolder()
            let seats = try (1...3).map { number in
                let port = try ReservedPort()
                return NodeGroup.Seat(
                    name: "node\(number)", zone: "sh001", port: port, address: port.address)
            }
            self.folder = folder
            group = try NodeGroup(seats) { seat in
                let store = "[store]\nfolder = \"\(folder.path(of: seat.name))\"\n"
                return NodeGroup.settings(
                    of: seat, among: seats, NodeGroup.allowed,
                    store + NodeProcess.foreignProtocols + NodeProcess.allowsLoopback)
            }
            try group.waitUntilMet()
        }

        /// The ports that take traffic, by protocol.
        private func ports(at node: NodeProcess) throws -> [String: Set<Int>] {
            func ports(_ list: [JSON], _ port: (JSON) throws -> Int?) throws -> Set<Int> {
                Set(try list.compactMap(port))
            }
            let native = try node.get("/discovery/fetch?env=dev&appid=demo.app&status=1")
            let consul = try node.get("/v1/health/service/demo.app?passing").json
            let eureka = try node.eurekaJSON("apps")["applications"]["application"].list
            let envoy = try node.post(
                "/v3/discovery:endpoints", #"{"resource_names":["demo.app"]}"#)
            let dns = try DNSClient(node).ask("demo.app.app.discovery", .srv)
            return [
                "native": Set(
                    native.text.matches(of: /"addrs":\["http:..[0-9.]+:([0-9]+)/).compactMap {
                        Int($0.1)
                    }),
                "Consul": try ports(consul.list) { try $0["Service"]["Port"].int },
                "Eureka": try ports(eureka.flatMap { try $0["instance"].list }) {
                    try $0["status"].string == "UP" ? $0["port"]["$"].int : nil
                },
                "Envoy": Set(
                    envoy.text.matches(of: /"portValue":([0-9]+)/).compactMap { Int($0.1) }),
                "DNS": Set(dns.answers.compactMap { Int($0.split(separator: " ")[2]) }),
            ]
        }

        private func expectEverywhere(
            _ expected: [UInt16], sourceLocation: SourceLocation = #_sourceLocation
        ) throws {
            var seen: [[String: Set<Int>]] = []
            let isSeen = try eventually(within: 30) {
                seen = try group.nodes.map(ports)
                return seen.flatMap(\.values).allSatisfy { $0 == Set(expected.map(Int.init)) }
            }
            #expect(isSeen, "\(seen)", sourceLocation: sourceLocation)
        }

        private func register(consul port: UInt16, check: String) throws {
            let body = #"{"ID":"c","Name":"demo.app","Port":\#(port),"Check":\#(check)}"#
            #expect(try group[1].agent("service/register", body).status == 200)
        }

        @Test func `all protocols see each instance, until it is drained or killed`() throws {
            var services = try (0..<3).map { _ in try CheckedService() }
            let ports = services.map(\.port)
            let provider = try group[0].connect()
            let form = Form.register(
                "n",
                [
                    ("addrs", services[0].url),
                    ("metadata", #"{"discovery.check":"tcp interval=1s"}"#),
                ])
            #expect(try provider.exchange(HTTPRequest.post("/discovery/register", form)).code == 0)
            try register(
                consul: ports[1], check: #"{"TCP":"localhost:\#(ports[1])","Interval":"1s"}"#)
            #expect(
                try group[2].eureka("e", port: ports[2], #","leaseInfo":{"durationInSecs":600}"#)
                    .status == 204)
            try expectEverywhere(ports)
            let hosts = ["n", "c@127.0.0.1", "e"]
            for (index, host) in hosts.enumerated() {
                let other = try group[(index + 1) % 3]
                #expect(try other.adminPage("/ui/apps?app=demo.app").text.contains(#""\#(host)""#))
                let why = try Command.run(
                    ["why", "demo.app", host, "--env", "dev"], other)
                #expect(why.output.contains("registered by 127.0.0.1"))
                _ = try other.drain(host)
                try expectEverywhere(ports.filter { $0 != ports[index] })
                #expect(try other.post("/discovery/undrain", Form.key(host)).code == 0)
            }
            try expectEverywhere(ports)
            // Eureka's client has no check: the end of its connection makes the node try its port.
            let client = try group[2].connect()
            let heartbeat = HTTPRequest.head("PUT", "/eureka/apps/DEMO.APP/e", []) + "\r\n"
            #expect(try client.exchange(heartbeat).status == 200)
            #expect(try eventually(within: 30) { try group[2].probes("open") > 0 })
            #expect(try client.exchange(heartbeat).status == 200 && client.isSilent(for: 1.5))
            services = []
            client.close()
            try expectEverywhere([])
        }

        @Test func `a client of Consul may reach another node, from another address, each time`()
            throws
        {
            let body = #"{"Name":"demo.app","Address":"10.0.0.1","Port":1,"Check":{"TTL":"1h"}}"#
            let paths = ["service/register", "check/pass/service:demo.app"]
            for step in 0..<8 {
                let source = UInt8(2 + (step + step / 2) % 2)
                #expect(
                    try group[step % 3].agent(paths[step % 2], body, source: source).status == 200)
            }
            try expectEverywhere([1])
            // A deregistration must come from the address of the last registration.
            #expect(try group[0].agent("service/deregister/demo.app", source: 3).status == 200)
            try expectEverywhere([])
        }

        @Test func `clients that never register twice are there after all nodes have restarted`()
            throws
        {
            let service = try CheckedService()
            try register(
                consul: 1,
                check: #"{"HTTP":"\#(service.url)","Interval":"1s","Header":{"Key":["hush"]}}"#)
            for body in [#""ID":"bare","Port":2"#, #""ID":"beats","Port":3,"Check":{"TTL":"1h"}"#] {
                #expect(
                    try group[0].agent("service/register", #"{"Name":"demo.app",\#(body)}"#).status
                        == 200)
            }
            try expectEverywhere([1, 2])
            for index in 0..<3 { try group[index].waitUntilSaved() }
            for index in 0..<3 { try group.kill(index) }
            let before = service.requests.count
            for index in 0..<3 { try group.start(index) }
            try expectEverywhere([1, 2])
            #expect(try group[2].agent("check/pass/service:beats").status == 200)
            try expectEverywhere([1, 2, 3])
            #expect(eventually { service.requests.count > before + 1 })
            #expect(service.requests.allSatisfy { $0.contains("Key: hush") })
        }
    }
}
