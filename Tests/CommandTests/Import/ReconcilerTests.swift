import DiscoveryCore
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryCommands

struct ReconcilerTests {
    typealias Text = SliceText
    let rig = ImportRig()

    func slice(_ numbers: Range<Int>, _ conditions: String = "", name: String = "s")
        -> String
    {
        Text.slice(name, numbers.map { Text.pod("p\($0)", "10.0.0.\($0)", conditions) })
    }

    func service(_ app: String, _ count: Int) -> String {
        Text.slice(app, (0..<count).map { Text.pod("p\($0)") }, app: app)
    }

    @Test(arguments: [
        ("", true), (#""ready":false"#, false), (#""ready":true,"serving":true"#, true),
        (SliceText.terminating, false), (#""ready":true,"serving":false"#, false),
    ])
    func `a pod is up if it serves and is not terminating`(conditions: String, isUp: Bool) throws {
        #expect(try ImportRig.slice(slice(0..<1, conditions)).members.map(\.member.isUp) == [isUp])
    }

    @Test func `both families and all ports make one instance`() throws {
        let ports = """
            [{"name":"admin","port":70},{"name":"web","port":80,"appProtocol":"http"},
            {"name":"all"},
            {"name":"","port":53,"protocol":"UDP"},{"port":90,"appProtocol":"kubernetes.io/h2c"}]
            """
        try rig.apply(
            Text.slice("six", [Text.pod("a", "fd00::1")]),
            Text.slice("four", [Text.pod("a")], ports: ports),
            Text.slice("old", [Text.pod("a", "10.0.0.9", Text.terminating)]))
        #expect(rig.write() == 1)
        let pod = try #require(
            rig.registry[.init(app: "demo.app", zone: "east-a", hostname: "a.shop.east.k8s")])
        #expect(
            pod.addresses == [
                "http://10.0.0.1:80", "h2c://10.0.0.1:90", "admin://10.0.0.1:70",
                "udp://10.0.0.1:53",
                "http://[fd00::1]:80",
            ])
        #expect(
            pod.metadata == [
                "port.admin": "70", "port.http": "80", "port.web": "80",
                "discovery.machine": "worker-a",
            ])
    }

    @Test func `zones are mapped, and the longest names stay apart`() {
        var naming = PodNaming(cluster: "east", zones: ["a": "sh001"])
        #expect(["a", "b", ""].map(naming.zone) == ["sh001", "b", "default"])
        naming.otherZone = "sh002"
        #expect(["a", "b", ""].map(naming.zone) == ["sh001", "sh002", "sh002"])
        let names = ["1", "2"].map {
            naming.hostname(of: String(repeating: "p", count: 252) + $0, in: "n")
        }
        #expect(names[0] != names[1] && names[0].count <= 255)
    }

    @Test(arguments: [true, false])
    func `a pod that moves to another slice is not cancelled`(isWatchCut: Bool) throws {
        try rig.list([slice(0..<3)])
        rig.write()
        try rig.apply(slice(0..<2))
        if isWatchCut { rig.reconciler.finishWatch() }
        #expect(rig.write(after: Reconciler<EndpointSlice.Member>.grace - 1) == 0)
        try rig.apply(slice(2..<3, name: "other"))
        #expect(rig.write() == 0 && rig.registry.count == 3)
    }

    /// The writes at the first node are newer, and would win at the end of the partition.
    @Test func `a node behind a partition is written to although it is right by chance`() throws {
        try rig.list([slice(0..<3)])
        rig.write()
        let otherSide = rig.registry
        try rig.apply(slice(1..<4))
        #expect(rig.write() == 2)
        rig.registry = otherSide
        try rig.list([slice(0..<3)])
        #expect(rig.write() == 2 && rig.registry == otherSide)
    }

    @Test(arguments: [(-503, true), (429, true), (408, true), (-403, false), (413, false)])
    func `a refusal for load is temporary`(code: Int, isTemporary: Bool) {
        #expect(ResultCode(code).isTemporary == isTemporary)
    }

    @Test func `a pod whose update is refused follows its status with the old addresses`() throws {
        rig.addressesMax = 2
        try rig.list([Text.slice("s", [Text.pod("a")], ports: Text.ports(2))])
        rig.write()
        let addresses = try #require(rig.registry.values.first).addresses
        let steps: [(String, InstanceStatus)] = [
            (Text.pod("a"), .up), (Text.pod("a", "10.0.0.1", Text.terminating), .waiting),
            (Text.pod("a"), .up), (Text.pod("a", "10.0.0.2"), .waiting),
        ]
        for (text, status) in steps {
            try rig.apply(Text.slice("s", [text], ports: Text.ports(3)))
            rig.write()
            let (key, pod) = try #require(rig.registry.first)
            #expect(pod.status == status && pod.addresses == addresses)
            #expect(rig.reconciler.refused == [key] && rig.reconciler.digest == pod.digest(as: key))
        }
    }

    @Test func `a pod keeps the 32 best ports of a slice`() throws {
        let ports = String(Text.ports(100).dropLast()) + #",{"name":"http","port":8080}]"#
        let slice = try ImportRig.slice(Text.slice("s", [Text.pod("a")], ports: ports))
        let kept = try #require(slice.members.first).member.ports.map { Int($0.number) }
        #expect(kept == [8080] + Array(1...31))
        #expect(slice.problem == "Service shop/web: only 32 of its ports are imported")
    }

    @Test func `after any events and lists the registry has what a new importer would write`()
        throws
    {
        let seed = Seed("IMPORT_SEED")
        var (random, slices) = (seed.generator, [Int: String]())
        rig.reconciler = Reconciler(allowsMassCancel: true)
        for _ in 0..<300 {
            let number = Int(random.next() % 4)
            let pods = (0..<random.next() % 5).map { _ in
                Text.pod(
                    "p\(random.next() % 6)", "10.0.0.\(random.next() % 2)",
                    random.next() % 3 == 0 ? Text.terminating : "")
            }
            let text = Text.slice("s\(number)", pods, app: "app\(random.next() % 2)")
            slices[number] = text
            if random.next() % 5 == 0 {
                try rig.list(Array(slices.values))
            } else {
                try rig.apply(text)
            }
            if random.next() % 3 == 0 { continue }
            let fresh = ImportRig()
            try fresh.list(Array(slices.values))
            for each in [rig, fresh] { each.write() }
            #expect(
                rig.registry == fresh.registry && rig.reconciler.digest == fresh.reconciler.digest,
                "\(seed)")
        }
    }
}
