import Glibc
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// An ID belongs to its machine. Each source address on loopback stands for one.
    @Suite(.serialized, .alsoThroughForwarder) struct MachineTests {
        private static let settings = NodeProcess.foreignProtocols + NodeProcess.allowsLoopback
        private static let web = #"{"Name":"web","Port":80}"#

        @Test(arguments: [("guarded", 3), ("machine", 3), ("any", 1)])
        func `replicas deregister their ID before they register it`(reach: String, left: Int) throws
        {
            let node = try NodeProcess("[consul]\nenabled = true\nid_reach = \"\(reach)\"")
            for source: UInt8 in 2...4 {
                #expect(try node.agent("service/deregister/web", source: source).status == 200)
                #expect(try node.agent("service/register", Self.web, source: source).status == 200)
            }
            #expect(try node.hostnames("web").count == left)
        }

        @Test func `a starting replica removes nothing of one that has registered a host name`()
            throws
        {
            let node = try NodeProcess(Self.settings)
            let body =
                #"{"Name":"web","Address":"a.invalid","Check":{"TTL":"1h","Status":"passing"}}"#
            try node.agent("service/register", body, source: 2)
            for path in ["check/deregister/service:web", "service/deregister/web"] {
                #expect(try node.agent(path, source: 3).status == 200)
                #expect(try node.get("/v1/health/checks/web").json.list.count == 1)
            }
            try node.agent("service/deregister/web", source: 2)
            #expect(try node.hostnames("web") == [])
        }

        @Test func `a new address replaces the old one, and keeps the maintenance`() throws {
            let node = try NodeProcess(Self.settings)
            for host in [11, 12] {
                let body = #"{"Name":"web","Address":"127.0.0.\#(host)","Check":{"TTL":"1h"}}"#
                try node.agent("service/register", body)
                #expect(try node.agent("check/pass/service:web").status == 200)
                if host == 11 { try node.agent("service/maintenance/web?enable=true&reason=disk") }
            }
            #expect(try node.hostnames("web") == ["web@127.0.0.12"])
            let why = try Command.run(["why", "web", "web", "--env", "dev"], node)
            #expect(
                why.output.contains("is waiting, and takes no traffic: it is in maintenance: disk.")
            )
            #expect(
                try node.agent("service/deregister/web").status == 200
                    && node.hostnames("web") == [])
        }

        @Test func `two zones have the same ID and address, and a client that moves has one`()
            throws
        {
            let group = try NodeGroup(["sh001", "sh002"], more: Self.settings)
            try group.waitUntilMet()
            func counts() throws -> [Int] { try group.nodes.map { try $0.hostnames("web").count } }
            for (index, node) in group.nodes.enumerated() {
                try node.agent("service/register", Self.web, source: 2)
                #expect(try eventually { try counts() == [index + 1, index + 1] })
            }
            for _ in 0..<2 { try group[1].agent("service/deregister/web", source: 2) }
            // The later write shows that the deregistrations have arrived.
            try group[1].agent("service/register", #"{"Name":"later"}"#)
            #expect(try eventually { try group[0].hostnames("later").count == 1 })
            #expect(try eventually { try counts() == [1, 1] })
            try group[0].agent("service/deregister/web", source: 2)
            #expect(try eventually { try counts() == [0, 0] })
            let timed = #"{"Name":"web","Check":{"TTL":"5s"}}"#
            try group[0].agent("service/register", timed, source: 2)
            try group[0].agent("service/maintenance/web?enable=true", source: 2)
            func isInMaintenance() throws -> Bool {
                try group[1].send("GET", "/v1/agent/checks", source: 2).text.contains(
                    "_service_maint")
            }
            #expect(try eventually { try isInMaintenance() })
            // The move takes time. Heartbeats travel as ages, so a node cannot order a heartbeat
            // and a registration that are closer than a message's delay, and keeps both records.
            sleep(2)
            try group[1].agent("service/register", timed, source: 2)
            #expect(try isInMaintenance())
            let hasMoved = try eventually(within: 30) {
                try group[1].agent("check/pass/service:web", source: 2)
                return try group[0].get(NodeProcess.fetch("web")).json["data"]["instances"].keys
                    == ["sh002"]
            }
            #expect(hasMoved)
        }

        @Test func `a deregister and a maintenance hold through a partition`() throws {
            let ports = [try ReservedPort(), try ReservedPort()]
            let proxies = try ports.map { try TCPProxy(to: $0.number) }
            let group = try NodeGroup(
                ["sh001", "sh001"], more: Self.settings, proxies: proxies, ports: ports)
            try group.waitUntilMet()
            let (one, two) = (try group[0], try group[1])
            try one.agent("service/register", #"{"Name":"job","Check":{"TTL":"1h"}}"#)
            #expect(try eventually { try two.hostnames("job").count == 1 })
            for proxy in proxies { proxy.set(.broken) }
            try one.agent("service/register", Self.web)
            try one.agent("service/maintenance/job?enable=true")
            #expect(try two.agent("check/pass/service:job").status == 200)
            #expect(
                try eventually { try two.agent("service/maintenance/web?enable=1").status == 503 })
            #expect(try two.agent("service/deregister/web").status == 200)
            for proxy in proxies { proxy.set(.open) }
            let isHealed = try eventually(within: 30) {
                try group.nodes.allSatisfy {
                    let checks = try $0.get("/v1/health/checks/job").json.list
                    return try checks.map { try $0["Status"].string } == ["passing", "critical"]
                        && $0.hostnames("web") == []
                }
            }
            #expect(isHealed)
        }

        @Test(
            arguments: [
                (["192.0.2.1"], "192.0.2.1"), (["192.0.2.9, 192.0.2.1:80, 10.9.0.1"], "192.0.2.1"),
                (["192.0.2.9", "[2001:db8::1]:80"], "2001:db8::1"), ([], "127.0.0.2"),
                (["192.0.2.9, 127.0.0.1"], "127.0.0.2"), (["192.0.2.9, unknown"], nil),
            ] as [([String], String?)])
        func `a trusted proxy names the machine, and no client can`(
            lines: [String], machine: String?
        ) throws {
            let node = try NodeProcess(
                "[consul]\nenabled = true\n[httpServer]\n"
                    + #"trusted_proxies = ["127.0.0.2", "10.9.0.0/16"]"#)
            let headers = lines.map { "X-Forwarded-For: \($0)" }
            for source: UInt8 in [2, 3] {
                try node.agent("service/register", #"{"Name":"web"}"#, source: source, headers)
            }
            let expected = [machine, "127.0.0.3"].compactMap { $0.map { "web@\($0)" } }
            #expect(try Set(node.hostnames("web")) == Set(expected))
        }

        @Test func `behind a trusted proxy on loopback a client is no operator`() throws {
            // `forward` replaces this header, so that no client can pose as another address.
            if AlsoThroughForwarder.isOn { return }
            let node = try NodeProcess("[httpServer]\ntrusted_proxies = [\"127.0.0.1\"]")
            let form = Form.key("h1", [("seconds", "60"), ("reason", "disk")])
            #expect(
                try node.post("/discovery/drain", form, ["X-Forwarded-For: 192.0.2.1"]).code == -403
            )
            #expect(try node.post("/discovery/drain", form).code == 0)
        }

        @Test func `commands take an ID, and suggest a near name`() throws {
            let node = try NodeProcess(Self.settings)
            func run(_ words: String...) throws -> Command.Ended {
                try Command.run(words + ["--env", "dev"], node)
            }
            let body = #"{"Name":"db","ID":"primary"}"#
            try node.agent("service/register", body, source: 2)
            #expect(try run("why", "db", "primary").output.contains(" is serving."))
            #expect(try run("why", "db", "primery").errors.contains("did you mean primary?"))
            #expect(try run("cancel", "db", "primery").errors.contains("did you mean primary?"))
            #expect(
                try run("drain", "db", "primary", "--for", "1m", "--reason", "x", "--force").code
                    == 0)
            #expect(try run("undrain", "db", "primary").code == 0)
            #expect(try run("set", "db", "primary", "--meta", "weight=5").code == 0)
            try node.agent("service/register", body, source: 3)
            #expect(
                try run("cancel", "db", "primary").errors.contains(
                    "primary@127.0.0.2, primary@127.0.0.3"))
            #expect(try run("cancel", "db", "primary@127.0.0.2").code == 0)
            #expect(try run("cancel", "db", "primary").code == 0 && node.hostnames("db") == [])
        }

        @Test func `each check shows its own state and its latest output`() throws {
            let (node, service) = (try NodeProcess(Self.settings), try CheckedService(status: 503))
            func checks(_ field: String) throws -> [String] {
                try node.get("/v1/health/checks/web").json.list.map { try $0[field].string }
            }
            try node.agent(
                "service/register",
                """
                {"Name":"web","Checks":[{"HTTP":"\(service.url)/a","Interval":"1s"},
                {"HTTP":"\(service.url)/b","Interval":"1s","Header":{"Key":["hush"]}},
                {"CheckID":"x","TTL":"1h"},{"CheckID":"y","TTL":"1s","Status":"passing"}]}
                """)
            let expected = ["critical", "critical", "passing", "critical"]
            let isShown = try eventually {
                try node.agent("check/pass/x")
                return try checks("Status") == expected
                    && checks("Output")[1].contains("/b answers 503")
            }
            #expect(isShown)
            var outputs: [String] = []
            for note in 1...40 {
                try node.agent("check/pass/x?note=\(note)")
                outputs.append(try checks("Output")[2])
            }
            #expect(outputs.starts(with: (1...20).map { "\($0)" }) && Set(outputs).count < 30)
            try node.agent("service/register", #"{"Name":"web"}"#)
            #expect(try checks("Status") == expected)
        }

        @Test func `an override outlasts a registration, and UP does not hide a drain`() throws {
            let node = try NodeProcess(Self.settings)
            func shown() throws -> [String] {
                let instance = try node.eurekaJSON("apps/DEMO.APP/e")["instance"]
                return try ["status", "overriddenStatus"].map { try instance[$0].string }
            }
            try node.eureka("e")
            try node.send("PUT", "/eureka/apps/DEMO.APP/e/status?value=OUT_OF_SERVICE")
            try node.eureka("e", port: 81)
            #expect(try shown() == ["OUT_OF_SERVICE", "OUT_OF_SERVICE"])
            try node.send("PUT", "/eureka/apps/DEMO.APP/e/status?value=UP")
            #expect(try shown() == ["UP", "UP"])
            let form = Form.key("e", [("seconds", "60"), ("reason", "disk"), ("force", "true")])
            #expect(try node.post("/discovery/drain", form).code == 0)
            #expect(try shown() == ["OUT_OF_SERVICE", "UNKNOWN"])
        }
    }
}
