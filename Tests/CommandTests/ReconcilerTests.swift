import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryCommands

struct ReconcilerTests {
    private typealias Text = SliceText
    private let rig = ImportRig()

    private func slice(_ numbers: Range<Int>, _ conditions: String = "", name: String = "s")
        -> String
    {
        Text.slice(name, numbers.map { Text.pod("p\($0)", "10.0.0.\($0)", conditions) })
    }

    private func service(_ app: String, _ count: Int) -> String {
        Text.slice(app, (0..<count).map { Text.pod("p\($0)") }, app: app)
    }

    /// Leaves 30 pods of the app a spared, and 20 of b alive.
    private func spareOneApp() throws {
        try rig.list([service("a", 30), service("b", 20)])
        rig.write()
        try rig.apply(service("a", 0))
        try #require(rig.write() == 0 && rig.reconciler.sparedCount == 30)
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
                "http://10.0.0.1:80", "udp://10.0.0.1:53", "admin://10.0.0.1:70",
                "h2c://10.0.0.1:90",
                "http://[fd00::1]:80",
            ])
        #expect(
            pod.namedPorts.map { "\($0.key)=\($0.number)" } == [
                "port.admin=70", "port.http=80", "port.web=80",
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
        #expect(rig.write(after: Reconciler.grace - 1) == 0)
        try rig.apply(slice(2..<3, name: "other"))
        #expect(rig.write() == 0 && rig.registry.count == 3)
    }

    @Test func `labels that are lost one by one count together`() throws {
        try rig.list((0..<20).map { slice($0..<$0 + 1, name: "s\($0)") })
        for number in 0..<20 {
            rig.write()
            try rig.apply(slice(0..<0, name: "s\(number)"))
        }
        #expect(rig.write() == 0 && rig.registry.count == 10)
    }

    @Test func `a few pods may go during an outage of the API server`() throws {
        try rig.list([slice(0..<3)])
        rig.write()
        try rig.list([slice(0..<1)])
        #expect(rig.write() == 2)
    }

    /// The writes at the first node are newer, and would win at the healing.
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

    @Test func `most pods do not go at once, unless they were out or are replaced`() throws {
        try rig.list([slice(0..<30)])
        rig.write()
        try rig.apply(slice(0..<14))
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 16)
        try rig.apply(slice(0..<13))
        #expect(rig.write() == 1)
        try rig.list([])
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 29)
        try rig.list([slice(100..<130)])
        #expect(rig.write() == 59)
        try rig.apply(slice(100..<130, Text.terminating), slice(0..<0))
        #expect(rig.write() == 30 && rig.registry.isEmpty)
    }

    @Test func `a node that gives no lists is sent every pod, and no cancel by comparison`() throws
    {
        try spareOneApp()
        try rig.list([service("b", 19)], nodeGivesLists: false)
        #expect(rig.write() == 19 && rig.registry.count == 50 && rig.reconciler.sparedCount == 30)
        try rig.apply(service("b", 18))
        #expect(rig.write() == 1)
        try rig.list([service("b", 18)])
        #expect(rig.write() == 1 && rig.count(of: "a") == 30 && rig.count(of: "b") == 18)
    }

    @Test func `the first comparison is distrusted, also after a round without lists`() throws {
        try rig.list([service("a", 3)])
        rig.write()
        rig.reconciler = Reconciler(allowsMassCancel: false)
        for nodeGivesLists in [false, true] {
            try rig.list([], nodeGivesLists: nodeGivesLists)
            #expect(rig.write() == 0)
        }
    }

    /// The cancels would reach the nodes that still have the pods.
    @Test(arguments: [true, false])
    func `a node that has lost its pods lets no mass cancel through`(wereSpared: Bool) throws {
        try rig.list([service("a", 30), service("b", 20)])
        rig.write()
        if wereSpared { try rig.apply(service("a", 0)) }
        rig.write()
        rig.registry = [:]
        try rig.list([service("b", 20)])
        #expect(rig.write() == 20 && rig.reconciler.sparedCount == 0)
    }

    @Test(arguments: [true, false])
    func `spared pods keep no dead pod of another app`(isRestarted: Bool) throws {
        try spareOneApp()
        if isRestarted { rig.reconciler = Reconciler(allowsMassCancel: false) }
        try rig.list([service("b", 19)])
        #expect(rig.write() == 1 && rig.count(of: "a") == 30 && rig.count(of: "b") == 19)
    }

    @Test(arguments: [true, false])
    func `refused pods of another team let no mass cancel through`(isRestarted: Bool) throws {
        try rig.list([service("a", 30), service("forbidden", 40)])
        rig.write()
        if isRestarted { rig.reconciler = Reconciler(allowsMassCancel: false) }
        try rig.list([service("forbidden", 40)])
        rig.write()
        #expect(rig.count(of: "a") == 30 && rig.reconciler.sparedCount == 30)
    }

    @Test func `pods that have terminated are not spared at a node that has missed it`() throws {
        try rig.list([slice(0..<25), slice(25..<30, name: "rest")])
        rig.write()
        let otherSide = rig.registry
        for text in [slice(0..<25, Text.terminating), slice(0..<0)] {
            try rig.apply(text)
            #expect(rig.write() == 25)
        }
        rig.registry = otherSide
        try rig.list([slice(25..<30, name: "rest")])
        #expect(rig.write() == 25 && rig.registry.count == 5)

        // The pods of a StatefulSet come back under their names, and are guarded again.
        try rig.apply(slice(0..<25))
        rig.write()
        try rig.list([slice(25..<30, name: "rest")])
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 25)
    }

    @Test(arguments: [true, false])
    func `spared pods stay when another app grows`(isRestarted: Bool) throws {
        try spareOneApp()
        if isRestarted { rig.reconciler = Reconciler(allowsMassCancel: false) }
        try rig.list([service("b", 40)])
        #expect(rig.write() == 20 && rig.count(of: "a") == 30)
    }

    @Test func `a restart between the marks keeps all spared pods`() throws {
        try rig.list([service("a", 30), service("b", 20)])
        rig.write()
        let unmarked = rig.registry.filter { $0.key.app == "a" }.prefix(15)
        try spareOneApp()
        for (key, pod) in unmarked { rig.registry[key] = pod }
        rig.reconciler = Reconciler(allowsMassCancel: false)
        try rig.list([service("b", 20)])
        #expect(rig.write() == 0 && rig.registry.values.count { $0.mark != nil } == 30)
    }

    @Test(arguments: [0, 1])
    func `a pod that dies during a restart does not join the spared ones`(returned: Int) throws {
        try rig.list([slice(0..<25), slice(25..<30, name: "rest")])
        rig.write()
        try rig.apply(slice(0..<0))
        rig.write()
        rig.reconciler = Reconciler(allowsMassCancel: false)
        try rig.list([slice(0..<returned), slice(25..<29, name: "rest")])
        #expect(rig.write() == 1 + returned && rig.reconciler.sparedCount == 25 - returned)
    }

    @Test(arguments: [true, false])
    func `pods that are replaced by somewhat fewer are not spared`(isByEvent: Bool) throws {
        try rig.list([slice(0..<30)])
        rig.write()
        for numbers in [100..<129, 200..<228] {
            try isByEvent ? rig.apply(slice(numbers)) : rig.list([slice(numbers)])
            rig.write()
            #expect(rig.registry.count == numbers.count)
        }
    }

    @Test func `replacements count although they came just before`() throws {
        try rig.list([slice(0..<30)])
        rig.write()
        for text in [slice(100..<128, name: "new"), slice(0..<0)] {
            try rig.apply(text)
            rig.write(after: Reconciler.grace * 2 / 3)
        }
        #expect(rig.write() == 30)
    }

    @Test func `a pod that vanishes twice counts once`() throws {
        for count in [8, 0, 8, 0] {
            try rig.list([slice(0..<count)])
            #expect(rig.write() == 8)
        }
    }

    @Test func `labels that only lists show to be lost count together`() throws {
        for count in (0...4).reversed() {
            try rig.list((0..<count).map { service("app\($0)", 8) })
            rig.write()
        }
        #expect(rig.registry.count == 16)
    }

    @Test func `only ready pods replace spared ones`() throws {
        try rig.list([slice(0..<30)])
        for text in [slice(0..<0), slice(100..<115, #""ready":false"#)] {
            rig.write()
            try rig.list([text])
        }
        #expect(rig.write() == 15 && rig.reconciler.sparedCount == 30)
        try rig.apply(slice(100..<115))
        #expect(rig.reconciler.cancelGuard?.mayRelease == true)
        try rig.list([slice(100..<115)])
        #expect(rig.write() == 45 && rig.registry.count == 15)
    }

    @Test func `pods that terminate as a round ends are not spared`() throws {
        try rig.list([slice(0..<25), slice(25..<30, name: "rest")])
        rig.write()
        try rig.apply(slice(0..<25, Text.terminating), slice(0..<0))
        try rig.list([slice(25..<30, name: "rest")])
        #expect(rig.write() == 25 && rig.registry.count == 5)
    }

    @Test(arguments: [(-503, true), (429, true), (408, true), (-403, false), (413, false)])
    func `a refusal for load is temporary`(code: Int, isTemporary: Bool) {
        #expect(PodWrite.Refusal(code: code, message: "").isTemporary == isTemporary)
    }

    @Test func `spared pods stay until their app has half of its former size`() throws {
        try rig.list([slice(0..<30)])
        for count in [18, 10] {
            rig.write()
            try rig.apply(slice(0..<count))
        }
        #expect(rig.write() == 0 && rig.reconciler.sparedCount == 8)
        try rig.list([slice(0..<10), slice(100..<104, name: "new")])
        #expect(rig.write(after: 2 * Duration.minute) == 4 && rig.reconciler.sparedCount == 8)
        try rig.list([slice(0..<10), slice(100..<105, name: "new")])
        #expect(rig.write() == 9 && rig.registry.count == 15)
    }

    @Test func `pods that terminate while no node answers are not spared`() throws {
        try rig.list([slice(0..<25), slice(25..<30, name: "rest")])
        rig.write()
        try rig.apply(slice(0..<25, Text.terminating))
        _ = rig.reconciler.takeWrites(at: 0)
        try rig.list([slice(25..<30, name: "rest")])
        #expect(rig.write() == 25 && rig.registry.count == 5)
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
