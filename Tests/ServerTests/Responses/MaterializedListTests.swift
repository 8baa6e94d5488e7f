import DiscoveryFilter
import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryConsul
@testable import DiscoveryCore
@testable import DiscoveryEureka
@testable import DiscoveryServer

/// A list that is kept from read to read is the list that is made from nothing.
@Suite struct MaterializedListTests {
    private let rig = CatalogRig()
    private let seed = Seed("LIST_SEED")

    private static let apps = ["red.a", "RED.A", "red.b", "blue.a", "blue.\u{E9}", "blue.e\u{301}"]
    private static let hosts = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]

    private func readers() throws -> [CatalogRig.Reader] {
        let scope = AgentList.Scope(
            node: ConsulNode(name: "10.0.0.1", address: "10.0.0.1"), zone: bytes("sh001"),
            includesOtherZones: true)
        let agent = [AgentList.services(of: scope, nil), .checks(of: scope, nil)].map {
            CatalogRig.Reader(
                name: "\($0)", scope: .catalog(env: bytes("dev")), encoder: AnyEncoder($0))
        }
        let main = [
            rig.eureka(.all), rig.eureka(.delta), rig.consul(.state), rig.consul(.services),
            rig.consul(.nodeChecks) { $0.name = "10.0.0.2" },
        ]
        let others: [CatalogRig.Reader] = [
            rig.eureka(.all, .xml), rig.eureka(.delta, .xml), rig.eureka(.delta, refills: true),
            rig.eureka(.vip("red.a", isSecure: false)), rig.eureka(.instance(id: bytes("h1"))),
            rig.prometheus(), rig.prometheus(zone: "sh002"), rig.consul(.nodes),
            rig.consul(.state, env: "uat"), rig.consul(.state) { $0.state = "critical" },
            rig.consul(.state, isOnlyZone: true),
            rig.consul(.nodes) { $0.nodeMeta = [["rack", "1"]] },
            rig.consul(.nodeMap) { $0.name = "h1" },
            rig.consul(
                .state, filter: try Filter(#""t1" not in ServiceTags"#, for: Selectors.check)),
            rig.consul(.services, filter: try Filter("ServicePort != 81", for: Selectors.catalog)),
        ]
        let passing = try Filter(#"Status == "passing""#, for: Selectors.check)
        let ofService = [
            rig.consul(.health) { $0.name = "red.a" }, rig.consul(.catalog) { $0.name = "red.a" },
            rig.consul(.health, isOnlyZone: true) { ($0.name, $0.state) = ("red.a", "passing") },
            rig.consul(.health, filter: try Filter("Service.Port != 81", for: Selectors.health)) {
                ($0.name, $0.tags) = ("red.a", ["t1"])
            },
            rig.consul(.checks, filter: passing) { $0.name = "red.a" },
            rig.consul(.nodeList) { $0.name = "10.0.0.1" },
        ]
        return main + others + ofService + agent
            + main.flatMap { ["red", "blue"].map($0.seeing(only:)) }
    }

    private func change(using random: inout SplitMix64) throws {
        func any<Value>(_ values: [Value]) -> Value {
            values[Int(random.next() >> 8) % values.count]
        }
        func object(_ json: String) throws -> ConsulObject {
            try ConsulObject(ConsulObject.tree(json.utf8.span), at: "")
        }
        let (app, host, number) = (any(Self.apps), any(Self.hosts), any([1, 2, 3]))
        let caller = ConsulCaller(address: any(Self.hosts), query: Parameters(), rig.context)
        let known = rig.instances.isEmpty ? nil : any(rig.instances)
        let health = Health(
            any([.warning, .critical]), reason: Reason(text: bytes("reason \(random.next())")),
            observer: [], since: 1)
        switch (random.next() % 16, known) {
        case (0..<4, let known?): try rig.cancel(known.key)
        case (4..<6, let known?): try rig.change(known) { $0.crash = any([health, health, nil]) }
        case (6, let known?): try rig.change(known) { $0.isPastRemoveAfter = !known.isUnlisted }
        case (7, let known?): try rig.change(known) { $0.isDrained.toggle() }
        case (8, let known?):
            // Only the times change.
            try rig.run { _ in
                .register(
                    Registration(key: known.key, content: known.content, status: known.ownStatus))
            }
        case (9..<11, _):
            let json = """
                {"ID":"\(app):\(number)","Name":"\(app)","Address":"\(host)","Port":8\(number),
                "Tags":["t\(any([1, 2]))"],"Check":{"TTL":"1h","Status":"passing"}}
                """
            try rig.carryOut(
                ConsulAgent(caller: caller, rule: ConsulIDRule()).register(object(json)))
        case (11, _):
            let json = """
                {"Node":"\(host)","Address":"\(host)","NodeMeta":{"rack":"\(number)"},
                "Check":{"CheckID":"disk","Status":"\(any(["passing", "critical"]))"}}
                """
            try rig.carryOut(ConsulCatalog(object(json), caller).register())
        default:
            try rig.register(
                Sample(
                    env: any(["dev", "dev", "dev", "uat"]), appid: app,
                    zone: any(["sh001", "sh002"]), hostname: "h\(number)",
                    metadata: [("k", any(["1", "2", "<\"&"]))]),
                status: any([.up, .up, .waiting]))
        }
    }

    @Test func `after random changes every reader gets what is encoded from nothing`() throws {
        var random = seed.generator
        let readers = try readers()
        var bodies: [String: Set<String>] = [:]
        for round in 0..<120 {
            for _ in 0...random.next() % 3 { try change(using: &random) }
            let asking = readers.filter { _ in random.next() % 5 == 0 }
            let responses = try asking.map { try rig.read($0) }
            for (reader, response) in zip(asking, responses) {
                let (expected, text) = (try rig.readFromNothing(reader), response.body.text)
                try #require(
                    response.body.bytes == expected.body.bytes
                        && response.head.code == expected.head.code
                        && response.head.version?.digest == expected.head.version?.digest,
                    "\(seed), round \(round), \(reader.name):\n\(text)\n\(expected.body.text)")
                #expect([.outcome(0), .outcome(-404)].contains(response.head.code), "\(text)")
                bodies[reader.name, default: []].insert(text)
                if reader.name.hasSuffix(" of red") { #expect(!text.lowercased().contains("blue")) }
            }
            // The node keeps these views through the next changes, if it misses one.
            for scope in [readers[0].scope, readers[1].scope, .allCatalogs] {
                _ = try rig.outcome(scope)
            }
        }
        #expect(bodies.values.count { $0.count > 2 } > readers.count * 3 / 4, "\(seed)")
    }

    @Test func `a delta lists all while changes are forgotten, and then the recent ones`() throws {
        let reader = rig.eureka(.delta)
        func count() throws -> Int {
            let text = try rig.read(reader).body.text
            #expect(try text == rig.readFromNothing(reader).body.text)
            return text.split(separator: "\"instanceId\"").count - 1
        }
        func forgetChanges() throws {
            rig.node.registry.changeLog = ChangeLog()
            try rig.register(Sample(appid: "busy"))
        }
        try rig.register(Sample(appid: "quiet"))
        try forgetChanges()
        #expect(try count() == 1)
        let busy = try Sample(appid: "busy").instance().key
        for _ in 0...RecentChanges.countMax { rig.node.registry.changeLog.append(busy) }
        rig.node.dropViews()
        #expect(try count() == 2)
        try forgetChanges()
        #expect(try count() == 1)
    }

    @Test func `a delta has the instances whose weight comes or goes with another protocol`() throws
    {
        func weights() throws -> (instances: Int, shown: Int) {
            let text = try rig.read(rig.eureka(.delta)).body.text
            return (text.ranges(of: "instanceId").count, text.ranges(of: #""weight":"10""#).count)
        }
        let (native, record) = (Sample(hostname: "native"), (EurekaRecord.key, "{}"))
        try rig.register(Sample(hostname: "of-eureka", metadata: [record]))
        rig.node.registry.changeLog = ChangeLog()
        try rig.register(native)
        #expect(try weights() == (2, 2))
        rig.node.registry.changeLog = ChangeLog()
        try rig.cancel(try native.instance().key)
        #expect(try weights() == (2, 0))
    }

    @Test func `a filter's limit holds for the whole list, however it has grown`() throws {
        let pattern = "(a|b|c|d)*" + String(repeating: "[a-y]?", count: 60) + "z"
        let filter = try Filter(#"ServiceMeta.k matches "\#(pattern)""#, for: Selectors.catalog)
        let reader = rig.consul(.services, filter: filter)
        let samples = (0..<12).map {
            Sample(hostname: "h\($0)", metadata: [("k", String(repeating: "a", count: 1_000))])
        }
        var codes: [ResponseCode] = []
        for sample in samples where codes.last != .outcome(-400) {
            try rig.register(sample)
            codes.append(try rig.read(reader).head.code)
        }
        #expect(codes.count > 1 && codes.last == .outcome(-400))
        #expect(try rig.readFromNothing(reader).head.code == .outcome(-400))
        try rig.cancel(samples[0].instance().key)
        #expect(try rig.read(reader).head.code == .outcome(0))
    }

    @Test func `a check is written as the value that filters see`() {
        var check = ListedCheck(id: "_node_maintenance", name: "<n>", notes: "\"", output: "o\n")
        (check.interval, check.timeout, check.createIndex, check.modifyIndex) = ("1s", "2s", 3, 4)
        for service in [nil, ConsulEntry.Service(id: "i", name: "s", tags: ["a", "b"])] {
            for check in [check, .agent] {
                var out: [UInt8] = []
                check.append(on: "node", of: service, to: &out)
                #expect(out == check.value(on: "node", of: service).bytes)
            }
        }
    }
}
