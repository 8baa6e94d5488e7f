import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension NodeProcess {
    /// Whether just these pods and hosts come to take traffic.
    func lists(_ names: String...) throws -> Bool {
        try eventually(within: 30) {
            try upHosts.map { String($0.prefix { $0 != "." }) }.sorted() == names
        }
    }

    fileprivate func mentions(_ text: String) throws -> Int {
        try get("/discovery/fetch?env=dev&appid=demo.app&status=1").text.ranges(of: text).count
    }

    func count(of route: String) throws -> Int {
        try metrics().samples.filter {
            $0.name == "discovery_requests_total" && $0.labels["route"] == route
        }
        .reduce(0) { $0 + Int($1.value) }
    }
}

extension ChildProcess {
    fileprivate func importMetrics() throws -> Metrics {
        let port = try #require(NodeProcess.port("metrics on", self))
        return try Metrics(try HTTPClient(port: port).exchange(HTTPRequest.get("/metrics")).text)
    }

    fileprivate func shows(_ gauge: String, _ range: some RangeExpression<Int>) throws -> Bool {
        try eventually { range.contains(try importMetrics().sum("discovery_import_\(gauge)")) }
    }
}

extension SideBySideTests {
    /// `discovery kubernetes import` between a stand-in for the API server and real nodes.
    @Suite(.serialized) struct KubernetesImportTests {
        private static let command = ["kubernetes", "import", "--env", "dev", "--cluster", "east"]

        let api: APIServer
        private let folder: TemporaryFolder

        init() throws {
            (api, folder) = (try APIServer(), try TemporaryFolder())
            try folder.write("token", "\u{FEFF}first\r\n")
            api.put("one", pods("a", "b"))
            api.put("two", pods("c"))
        }

        func pods(_ names: String...) -> [String] { names.map { SliceText.pod($0) } }

        func start(_ node: NodeProcess, _ more: String..., token: String = "") throws
            -> ChildProcess
        {
            let flags = [
                "--api", "http://127.0.0.1:\(api.port)", "--api-token-file",
                folder.path(of: "token"),
                "--metrics", "127.0.0.1:0", "--zone-map", "east-a=sh001, east-b = sh002",
            ]
            return try Command.start(Self.command + flags + more, node, token: token)
        }

        func stop(_ importer: ChildProcess) {
            importer.send(SIGTERM)
            #expect(importer.waitForEnd(within: 10) != .none)
        }

        @Test
        func `pods stand beside other instances, follow their slices, and obey operators`()
            throws
        {
            let node = try NodeProcess()
            #expect(try node.register("own").code == 0)
            let importer = try start(node)
            #expect(try node.lists("a", "b", "c", "own"))
            #expect(try node.mentions(#""port.http":"80""#) == 3)
            api.put("one", pods("a") + [SliceText.pod("b", "10.0.0.1", SliceText.terminating)])
            api.delete("two")
            #expect(try node.lists("a", "own"))
            _ = try node.drain("a.shop.east.k8s")
            api.put("one", [SliceText.pod("a", "10.0.0.2"), SliceText.pod("d", zone: "east-b")])
            #expect(try node.lists("d", "own"))
            #expect(
                try node.post("/discovery/evacuate", "zone=sh002&seconds=60&reason=x").code == 0)
            #expect(try node.lists("own"))
            // Two comparisons of digests find nothing to repair, so one list was enough.
            let reads = try node.count(of: "imported")
            #expect(try eventually(within: 30) { try node.count(of: "imported") >= reads + 2 })
            #expect(api.requests.count == 3)

            stop(importer)
            let pruned = try Command.run(Self.command + ["--prune"], node)
            #expect(pruned.code == 0 && pruned.output == "deregistered 2 of 2 instances\n")
            #expect(try node.hostnames() == ["own"])
            #expect(try Command.run(Self.command + ["--prune"], node).code == 1)
        }

        @Test(arguments: APIServer.Fault.allCases)
        func `no fault of the API server removes a pod`(fault: APIServer.Fault) throws {
            let node = try NodeProcess()
            let importer = try start(node, "--allow-mass-cancel")
            #expect(try node.lists("a", "b", "c") && eventually { api.requests.count == 3 })
            api.expire(then: fault)
            api.put("one", pods("a", "d"))
            #expect(
                try eventually { api.requests.count >= 6 } && importer.shows("age_seconds", 1...))
            #expect(try node.lists("a", "b", "c"))
            api.expire(then: nil)
            #expect(
                try node.lists("a", "c", "d") && eventually { try node.count(of: "cancel") == 1 })
            #expect(importer.errors.text.contains("too old resource version"))
            #expect(
                try eventually {
                    api.put("two", pods("c"))
                    return try importer.importMetrics().sum("discovery_import_age_seconds") == 0
                })
        }

        @Test func `a watch goes on from its bookmark with a new token`() throws {
            let node = try NodeProcess()
            let importer = try start(node)
            #expect(eventually { api.requests.count == 3 })
            try folder.write("token", "second")
            api.rotate(to: "second")
            api.put("two", pods("d"))
            #expect(try node.lists("a", "b", "d"))
            #expect(api.requests.dropFirst(3).map { $0.contains("resourceVersion=99") } == [true])
            stop(importer)
        }

        @Test func `a restart that finds no Service removes pods only if told to`() throws {
            let node = try NodeProcess()
            let foreign = [("metadata", #"{"discovery.source":"kubernetes/west"}"#)]
            #expect(try node.register("west", foreign).code == 0)
            var importer = try start(node)
            #expect(try node.lists("a", "b", "c", "west"))
            stop(importer)
            api.delete("one")
            importer = try start(node)
            #expect(try node.lists("c", "west") && node.count(of: "register") == 4)
            stop(importer)
            api.delete("two")
            importer = try start(node)
            #expect(try importer.shows("pods_spared", 1...1) && node.lists("c", "west"))
            #expect(eventually { importer.errors.text.contains("give --allow-mass-cancel") })
            stop(importer)
            importer = try start(node, "--allow-mass-cancel")
            #expect(try node.lists("west"))
            stop(importer)
        }

        @Test func `a namespace is mapped to an env, and pruned there`() throws {
            let node = try NodeProcess()
            var importer = try start(node)
            #expect(try node.lists("a", "b", "c"))
            #expect(eventually { importer.errors.text.contains("shop/db has no selector") })
            let rule = "machine=worker-a&seconds=60&reason=x"
            #expect(try node.post("/discovery/evacuate", rule).code == 0 && node.lists("b", "c"))
            stop(importer)
            importer = try start(node, "--env-map", "shop=test")
            let fetch = "/discovery/fetch?env=test&appid=demo.app&status=3"
            #expect(
                try eventually(within: 30) {
                    try node.get(fetch).text.ranges(of: ".k8s").count == 3
                })
            #expect(try eventually(within: 30) { try node.count(of: "cancel") == 3 })
            stop(importer)
            let prune = Self.command + ["--prune", "--env-map", "shop=test"]
            #expect(
                try Command.run(prune, node).output == "deregistered 3 of 3 instances\n")
        }

        @Test func `the importer waits for as long as the API server asks`() throws {
            let node = try NodeProcess()
            api.refuseOnce()
            let start = ContinuousClock.now
            let importer = try self.start(node)
            #expect(try node.lists("a", "b", "c") && ContinuousClock.now - start >= .seconds(2))
            stop(importer)
        }

        @Test func `a node that does not know the token is passed over`() throws {
            let (guarded, node) = (try GuardedNode(), try NodeProcess())
            let both = "127.0.0.1:\(guarded.node.port),127.0.0.1:\(node.port)"
            let importer = try start(node, "--server", both, token: "a-new-token")
            #expect(try node.lists("a", "b", "c"))
            stop(importer)
            withExtendedLifetime(guarded) {}
        }

        @Test func `pods that a full node refuses do not each wait for a node that hangs`() throws {
            let node = try NodeProcess("limits.memory_megabytes = 64")
            let (listener, port) = try LoopbackSocket.listen()
            defer { close(listener) }
            let importer = try start(node, "--server", "127.0.0.1:\(node.port),127.0.0.1:\(port)")
            #expect(try node.lists("a", "b", "c"))
            let metadata = #"{"a":"\#(String(repeating: "x", count: 55_000))"}"#
            let filler = [("appid", "filler"), ("metadata", metadata)]
            try #require(try (0..<1_000).contains { try node.register("\($0)", filler).code != 0 })
            api.put("many", (0..<400).map { SliceText.pod("m\($0)") }, app: "many")
            api.put("two", [SliceText.pod("c", "10.0.0.1", SliceText.terminating)])
            #expect(try node.lists("a", "b") && importer.shows("pods_refused", 399...))
            stop(importer)
        }

        @Test func `a prune reaches each side of a partition, and fails if it cannot reach a node`()
            throws
        {
            let nodes = [try NodeProcess(), try NodeProcess()]
            let dead = [try ReservedPort(), try ReservedPort()]
            let own = [("metadata", #"{"discovery.source":"kubernetes/east"}"#)]
            for (node, hosts) in zip(nodes, [["a", "b"], ["b", "c"]]) {
                for host in hosts { #expect(try node.register(host, own).code == 0) }
            }
            let all = (dead.map(\.address) + nodes.map { "127.0.0.1:\($0.port)" }).joined(
                separator: ",")
            let pruned = try Command.run(Self.command + ["--prune", "--server", all])
            #expect(pruned.output == "deregistered 3 of 3 instances\n")
            #expect(pruned.code != 0 && dead.allSatisfy { pruned.errors.contains($0.address) })
            for node in nodes { #expect(try node.mentions("kubernetes/east") == 0) }
        }

        @Test func `two nodes that cannot talk both follow the pods`() throws {
            let nodes = [try NodeProcess(), try NodeProcess()]
            let both = nodes.map { "127.0.0.1:\($0.port)" }.joined(separator: ",")
            let importer = try start(nodes[0], "--server", both)
            for node in nodes { #expect(try node.lists("a", "b", "c")) }
            api.put("two", pods("d"))
            for node in nodes { #expect(try node.lists("a", "b", "d")) }
            stop(importer)
        }

        @Test func `nodes that come back empty get the living pods again`() throws {
            let port = try ReservedPort()
            let first = try NodeProcess(flags: ["--listen", port.address])
            let importer = try start(first)
            #expect(try first.lists("a", "b", "c"))
            _ = first.stop(SIGKILL)
            api.delete("two")
            #expect(eventually { importer.errors.text.contains("cannot connect") })
            importer.send(SIGSTOP)
            let second = try NodeProcess(flags: ["--listen", port.address])
            // From now on the node refuses to say that it has nothing.
            let lost = Form.key("a", [("appid", "lost")])
            #expect(try second.post("/discovery/renew", lost).code == -404)
            importer.send(SIGCONT)
            #expect(try eventually(within: 30) { try second.count(of: "register") == 2 })
            #expect(try second.lists("a", "b"))
            #expect(try second.post("/discovery/cancel", Form.key("a.shop.east.k8s")).code == 0)
            #expect(try second.lists("a", "b"))
            stop(importer)
        }

        @Test func `pods outlast an outage of the importer and of all nodes`() throws {
            let flags = ["--store", folder.path(of: "store")]
            let first = try NodeProcess(flags: flags)
            var importer = try start(first)
            #expect(try first.lists("a", "b", "c"))
            stop(importer)
            _ = first.stop(SIGTERM)
            let second = try NodeProcess(flags: flags)
            #expect(try second.lists("a", "b", "c"))
            api.put("two", pods("d"))
            importer = try start(second)
            #expect(try second.lists("a", "b", "d") && second.count(of: "register") == 1)
            stop(importer)
        }

        @Test func `a pod that is too large stops nothing while a node is dead`() throws {
            let (node, dead) = (try NodeProcess("limits.body_bytes_max = 1024"), try ReservedPort())
            api.put("big", pods("x"), ports: 32)
            let importer = try start(node, "--server", "127.0.0.1:\(node.port),\(dead.address)")
            #expect(try importer.shows("pods_refused", 1...1) && node.lists("a", "b", "c"))
            api.delete("two")
            #expect(try node.lists("a", "b"))
            stop(importer)
            withExtendedLifetime(dead) {}
        }

        @Test func `an importer of one namespace asks for no other, and prunes only its own`()
            throws
        {
            let node = try NodeProcess()
            let foreign = [("metadata", #"{"discovery.source":"kubernetes/east/pay"}"#)]
            #expect(try node.register("pay", foreign).code == 0)
            let importer = try start(node, "--namespace", "shop", "--allow-mass-cancel")
            #expect(try node.lists("a", "b", "c", "pay") && eventually { api.requests.count == 3 })
            let path = "GET /apis/discovery.k8s.io/v1/namespaces/shop/endpointslices?"
            #expect(api.requests.allSatisfy { $0.hasPrefix(path) })
            stop(importer)
            let prune = Self.command + ["--prune"]
            #expect(try Command.run(prune, node).code == 1)
            #expect(try Command.run(prune + ["--namespace", "shop"], node).code == 0)
            #expect(try node.hostnames() == ["pay"])
        }

        @Test func `a wrong label and a foreign app are reported once, and stop nothing else`()
            throws
        {
            let guarded = try GuardedNode(rights: "[others]\nwrite = [\"dev/open\"]\n")
            let claim = [
                ("appid", "open"), ("metadata", #"{"discovery.source":"kubernetes/east"}"#),
            ]
            #expect(try guarded.node.register("impostor", claim).code == 0)
            for (name, app) in [("blank", ""), ("nodes", "infra.discovery"), ("pay", "pay.api")] {
                api.put(name, pods("x", "y"), app: app)
            }
            let importer = try start(guarded.node, token: GuardedNode.token)
            #expect(try guarded.node.lists("a", "b", "c") && importer.shows("pods_refused", 2...2))
            api.expire(then: nil)
            api.delete("two")
            #expect(try guarded.node.lists("a", "b"))
            let metrics = try importer.importMetrics()
            #expect(try metrics.sum("discovery_import_pods_refused") == 2)
            stop(importer)
            for part in [
                #"discovery.app is """#, #"is "infra.discovery""#,
                "pay.api: the registry answered -403",
            ] {
                #expect(importer.errors.text.ranges(of: part).count == 1, "\(importer.errors.text)")
            }
            let pages = try [
                "docs/guides/importing-pods.md", "docs/reference/metrics.md",
                "config/monitoring/alerts.yml",
            ].map(ManualPage.init)
            let named = pages.flatMap { $0.text.matches(of: /discovery_import_\w+/) }.map {
                String($0.0)
            }
            let ofMirror = named.filter { $0.hasPrefix("discovery_import_instances") }
            #expect(Set(named).subtracting(ofMirror) == Set(metrics.types.keys))
        }

        @Test(arguments: [
            ("--cluster a.b", 64, "small letters"), ("--zone-map a", 64, "--zone-map must be like"),
            ("--env-map a=b,a=c", 64, "--env-map must be like"),
            ("--zone x", 4, "not running in a pod"), ("--api 127.0.0.1:1", 4, "--api must be"),
            ("--api http://127.0.0.1:1 --api-token-file /dev/null", 4, "/dev/null is empty"),
        ])
        func `a wrong flag is named`(flags: String, code: Int, cause: String) throws {
            let ended = try Command.run(
                Self.command + flags.split(separator: " ").map(String.init))
            #expect(ended.code == code && ended.errors.contains(cause), "\(ended.errors)")
        }
    }
}
