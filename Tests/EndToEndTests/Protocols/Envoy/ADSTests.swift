import TestSupport
import Testing

@testable import ProcessSupport

extension NodeProcess {
    fileprivate func add(
        _ host: String, _ addrs: String, weight: Int = 10, _ more: [(String, String)] = []
    ) throws {
        let fields = [("addrs", addrs), ("metadata", #"{"weight":"\#(weight)"}"#)] + more
        #expect(try register(host, fields).code == 0)
    }
}

extension SideBySideTests {
    @Suite(.serialized) struct ADSTests {
        private typealias XDS = XDSMessages
        private let on = "envoy.enabled = true\n"

        @Test func `an unknown app has all three resources at once, and follows its instances`()
            throws
        {
            let node = try NodeProcess(on)
            let ads = try ADS(node)
            ads.ask(XDS.listener, ["demo.app"])
            #expect(try ads.next(XDS.listener)[2, 2, 19, 1, 2, 4, 2, 3, 2, 1].text == "demo.app")
            ads.ask(XDS.cluster, ["demo.app"])
            #expect(try ads.names(XDS.cluster) == ["demo.app"])
            ads.ask(XDS.endpoints, ["demo.app"])
            #expect(try ads.endpoints() == ["demo.app"])
            try node.add("a", "http://10.0.0.1:80,grpc://10.0.0.1:90")
            #expect(try ads.endpoints() == ["demo.app", "0 sh001/10 10.0.0.1:90/10"])
            #expect(try node.holds(1) && node.metric("discovery_streams") == 1)
            try node.add("caller-1", "http://10.0.0.9:80", [("appid", "front")])
            let page = try node.adminPage("/ui/consumers?env=dev&appid=demo.app")
            #expect(page.text.contains(#""caller":"front""#))
            let order = Form.key("a", [("seconds", "60"), ("reason", "test"), ("force", "true")])
            #expect(try node.post("/discovery/drain", order).code == 0)
            #expect(try ads.endpoints() == ["demo.app"])
            ads.client.socket.close()
            #expect(try node.holds(0) && node.metric("discovery_streams") == 0)
        }

        @Test func `weights become localities, other zones a spare, and no address comes twice`()
            throws
        {
            let folder = try TemporaryFolder()
            let rule = #"{"src":"sh002","dst":{"sh001":3,"sh002":1,"sh003":0}}"#
            try folder.write("a.json", #"{"app_id":"demo.app","env":"dev","zones":[\#(rule)]}"#)
            let node = try NodeProcess(on + "scheduler.folder = \"\(folder.path)\"")
            try node.add("a", "grpc://10.0.0.1:1", weight: 1)
            try node.add("b", "grpc://10.0.0.2:1", weight: 2)
            try node.add("c", "grpc://[::ffff:10.0.0.2]:1", weight: 1)
            try node.add("d", "grpc://[fe80::1%eth0]:1")
            try node.add("e", "grpc://10.0.0.5:1", [("zone", "sh002")])
            try node.add("f", "grpc://10.0.0.6:1", [("zone", "sh003")])
            try node.add("g", "grpc://10.0.0.1:1", [("zone", "sh004")])
            let (own, other) = (try ADS(node), try ADS(node, XDS.node(zone: "sh002")))
            for ads in [own, other] { ads.ask(XDS.endpoints, ["demo.app"]) }
            #expect(
                try own.endpoints().dropFirst() == [
                    "0 sh001/1 10.0.0.1:1/1", "0 sh001/3 10.0.0.2:1/3", "1 sh002/10 10.0.0.5:1/10",
                    "1 sh003/10 10.0.0.6:1/10",
                ])
            #expect(
                try other.endpoints().dropFirst() == [
                    "0 sh001/3 10.0.0.1:1/3", "0 sh001/9 10.0.0.2:1/9", "0 sh002/4 10.0.0.5:1/4",
                ])
        }

        @Test func `a wildcard has a cluster for each app, and changes only with their names`()
            throws
        {
            let node = try NodeProcess(on)
            try node.add("a", "http://10.0.0.1:80")
            let ads = try ADS(node, XDS.node(agent: "envoy"))
            ads.ask(XDS.listener, [])
            #expect(try ads.names(XDS.listener) == [])
            ads.ask(XDS.cluster, [])
            #expect(try ads.names(XDS.cluster) == ["demo.app"])
            try node.add("b", "http://10.0.0.2:80")
            try node.add("c", "http://10.0.0.3:80", [("appid", "what?")])
            try node.add("d", "http://10.0.0.4:80", [("appid", "a/b")])
            #expect(try ads.names(XDS.cluster) == ["demo.app", "dev/a/b"])
            ads.ask(XDS.endpoints, ["dev/a/b", "wrong?"])
            let member = try ads.next(XDS.endpoints)[2, 2, 2, 2]
            #expect(member[1, 3].text == "d" && member[3, 1, 2, 1, 1].text == "weight")
            ads.ask(XDS.endpoints, [], error: "bad\nthing")
            #expect(try node.holds(1))
            #expect(try node.metric("discovery_xds_rejections_total") == 1)
            let rest = #"{"resource_names":["x"],"error_detail":{"message":"worse"}}"#
            #expect(try node.post("/v3/discovery:endpoints", rest).status == 200)
            #expect(try node.metric("discovery_xds_rejections_total") == 2)
            #expect(
                eventually { node.child.errors.text.contains("ClusterLoadAssignment: bad?thing") })
        }

        @Test func `a slow reader gets only the newest list of each app`() throws {
            let node = try NodeProcess(on)
            let (slow, quick) = (try ADS(node, window: 0), try ADS(node))
            for ads in [slow, quick] { ads.ask(XDS.endpoints, ["demo.app"]) }
            #expect(try quick.endpoints().count == 1)
            for port in 1...5 {
                #expect(try node.holds(2))
                try node.add("a", "grpc://10.0.0.1:\(port)")
                #expect(try quick.endpoints().last == "0 sh001/10 10.0.0.1:\(port)/10")
            }
            #expect(try node.holds(2))
            slow.client.allow(65_535, on: slow.stream)
            #expect(try slow.endpoints().last == "0 sh001/10 10.0.0.1:5/10")
        }

        @Test func `a large app is encoded apart from the loop`() throws {
            let node = try NodeProcess(on)
            let filler = #"{"a":"\#(String(repeating: "x", count: 3_000))"}"#
            for port in 1...60 {
                let fields = [("addrs", "grpc://10.0.0.1:\(port)"), ("metadata", filler)]
                #expect(try node.register("h\(port)", fields).code == 0)
            }
            let ads = try ADS(node, XDS.node(agent: "envoy"))
            ads.ask(XDS.endpoints, ["demo.app"])
            #expect(try ads.next(XDS.endpoints)[2, 2, 2].all(2).count == 60)
            #expect(try node.holds(1))
        }

        @Test
        func `a new stream gets every list, but a node that has started empty takes none away`()
            throws
        {
            let before = try NodeProcess(on + "polls.hold_seconds = 1")
            try before.add("a", "grpc://10.0.0.1:1")
            try before.add("a", "grpc://10.0.0.1:2", [("appid", "other")])
            let first = try ADS(before)
            first.ask(XDS.endpoints, ["other"])
            let version = try first.next(XDS.endpoints)[1].text
            let second = try ADS(before)
            second.ask(XDS.endpoints, ["demo.app", "other"], version: version)
            #expect(
                try Set([second.endpoints()[0], second.endpoints()[0]]) == ["demo.app", "other"])
            before.child.send(15)
            guard case .status(14, _)? = second.event else { throw Failure("the stream goes on") }

            let node = try NodeProcess(on)
            let ads = try ADS(node, XDS.node(agent: "envoy"))
            ads.ask(XDS.cluster, [], version: version)
            ads.ask(XDS.endpoints, ["demo.app", "other"], version: version)
            #expect(try eventually { try node.metric("discovery_pollers") >= 2 })
            try node.add("b", "grpc://10.0.0.2:1")
            #expect(ads.client.next(on: ads.stream, within: 200) == nil)
        }

        /// Defect: a new Envoy got the apps that had registered again so far, and no others.
        @Test func `a node that has started empty gives a new stream no partial list of clusters`()
            throws
        {
            let node = try NodeProcess(on)
            let early = try ADS(node, XDS.node(agent: "envoy"))
            early.ask(XDS.cluster, [])
            #expect(try early.names(XDS.cluster) == [])
            let lost = Form.key("a", [("appid", "lost")])
            #expect(try node.post("/discovery/renew", lost).code == -404)
            try node.add("a", "grpc://10.0.0.1:1")
            #expect(try early.names(XDS.cluster) == ["demo.app"])
            let late = try ADS(node, XDS.node(agent: "envoy"))
            late.ask(XDS.cluster, [])
            guard case .status(14, _)? = late.event else { throw Failure("no refusal") }
            // The next connection is closed, so that the client tries another node.
            let turnedAway = try ADS(node, XDS.node(agent: "envoy"))
            guard case .closed? = turnedAway.event else { throw Failure("it is served") }
            let withStaticCluster = try ADS(node, XDS.node(agent: "envoy"))
            withStaticCluster.ask(XDS.endpoints, ["demo.app"])
            #expect(try withStaticCluster.endpoints().count == 2)
            withStaticCluster.ask(XDS.cluster, [])
            guard case .status(14, _)? = withStaticCluster.event else { throw Failure("it stays") }
            try node.add("b", "grpc://10.0.0.2:1", [("appid", "other")])
            #expect(try early.names(XDS.cluster) == ["demo.app", "other"])
        }

        @Test func `a name that was refused is served once it is granted`() throws {
            let rights = "[others]\nwrite = [\"dev/open\"]\nread = [\"dev/open\"]\n"
            let guarded = try GuardedNode(rights: rights, more: on + "polls.hold_seconds = 1")
            let ads = try ADS(guarded.node)
            ads.ask(XDS.endpoints, ["open", "demo.app"])
            #expect(try ads.endpoints() == ["open"])
            #expect(try eventually { try guarded.node.metric("discovery_auth_refusals_total") > 1 })
            try guarded.folder.write("auth.toml", "[others]\nread = [\"dev/*\"]\n")
            #expect(try ads.endpoints() == ["demo.app"])
        }

        @Test(arguments: [["demo.app"], ["demo.app", "other"]])
        func `a client keeps its list at a node that has an older one`(names: [String]) throws {
            let (behind, ahead) = (try NodeProcess(on), try NodeProcess(on))
            try behind.add("a", "grpc://10.0.0.1:1")
            for host in ["a", "b", "c"] { try ahead.add(host, "grpc://10.0.0.2:1") }
            let (first, second) = (try ADS(ahead), try ADS(behind))
            first.ask(XDS.endpoints, ["demo.app"])
            second.ask(XDS.endpoints, names, version: try first.next(XDS.endpoints)[1].text)
            #expect(
                try behind.holds(names.count)
                    && second.client.next(on: second.stream, within: 100) == nil)
            try behind.add("a", "grpc://10.0.0.3:1")
            #expect(try second.endpoints().last == "0 sh001/10 10.0.0.3:1/10")
        }

        @Test func `a node has time to catch up before it takes clusters away`() throws {
            let node = try NodeProcess(on)
            try node.add("a", "grpc://10.0.0.1:1")
            let (first, second) = (try ADS(node), try ADS(node))
            first.ask(XDS.cluster, [])
            let version = try first.next(XDS.cluster)[1].text
            second.ask(XDS.cluster, [], version: version)
            #expect(second.client.next(on: second.stream, within: 100) == nil)
            try node.add("a", "grpc://10.0.0.1:2", [("appid", "late")])
            #expect(try second.names(XDS.cluster) == ["demo.app", "late"])
        }

        @Test func `a version from a wrong clock is not given back`() throws {
            let node = try NodeProcess(on + "polls.hold_seconds = 1")
            try node.add("a", "grpc://10.0.0.1:1")
            let (new, resumed) = (try ADS(node), try ADS(node))
            new.ask(XDS.endpoints, ["demo.app"])
            resumed.ask(XDS.endpoints, ["demo.app"], version: "9000000000000000000")
            #expect(try resumed.next(XDS.endpoints)[1].text == new.next(XDS.endpoints)[1].text)
        }

        @Test func `many apps share responses, and come singly after a rejection`() throws {
            let node = try NodeProcess(on)
            let (ads, names) = (try ADS(node), (100..<200).map { "app.\($0)" })
            ads.ask(XDS.endpoints, names)
            try #require(try ads.names(XDS.endpoints).sorted() == names)
            ads.ask(XDS.endpoints, names, error: "one is bad")
            let again = try names.map { _ in try ads.names(XDS.endpoints) }
            #expect(again.joined().sorted() == names)
        }

        @Test func `a rejection lets no empty node take a list away`() throws {
            let node = try NodeProcess(on)
            let (ads, names) = (try ADS(node), (0..<20).map { "app.\($0)" })
            for app in names[..<2] { try node.add("a", "grpc://10.0.0.1:1", [("appid", app)]) }
            // A version from before the start, which names no list with an instance.
            ads.ask(XDS.endpoints, names, version: "1500000001")
            try #require(try ads.names(XDS.endpoints).count == 2)
            ads.ask(XDS.endpoints, names, error: "one is bad")
            #expect(try Set([ads.endpoints()[0], ads.endpoints()[0]]) == ["app.0", "app.1"])
            #expect(try node.holds(20) && ads.client.next(on: ads.stream, within: 100) == nil)
        }

        /// Defect: the request for their endpoints was too large, so Envoy got none of any team.
        @Test func `a team with too many apps loses only its own clusters`() throws {
            let node = try NodeProcess(on)
            let others = ["a.first", "m", "z.last"]
            let flood = (0..<2_600).map { "m.\($0)" + String(repeating: "x", count: 248) }
            for app in flood + others { try node.add("a", "http://10.0.0.1:1", [("appid", app)]) }
            var ads = try ADS(node, XDS.node(agent: "envoy"))
            // A debug build takes seconds for so many long names.
            ads.waitMilliseconds = 120_000
            ads.ask(XDS.cluster, [])
            let names = try ads.names(XDS.cluster)
            #expect(others.allSatisfy(names.contains) && (2_400..<2_600).contains(names.count))
            #expect(eventually { node.child.errors.text.contains("too many apps for one stream") })
            ads.ask(XDS.endpoints, names)
            #expect(try ads.endpoints().count == 2)
        }

        @Test func `clusters_max is shared by prefix, among the apps that a client may read`()
            throws
        {
            let rights = "read = [\"dev/demo.*\"]\n[others]\nwrite = [\"dev/m.*\"]\n"
            let guarded = try GuardedNode(rights: rights, more: on + "envoy.clusters_max = 4")
            let own = ["demo.a", "demo.b", "demo.c"]
            let header = ["Discovery-Token: \(GuardedNode.token)"]
            for app in own {
                let form = Form.register("a", [("appid", app)])
                #expect(try guarded.node.post("/discovery/register", form, header).code == 0)
            }
            for app in 0..<9 {
                try guarded.node.add("a", "http://10.0.0.1:1", [("appid", "m.\(app)")])
            }
            let limited = try ADS(
                guarded.node, XDS.node(metadata: ["discovery.token": GuardedNode.token]))
            limited.ask(XDS.cluster, [])
            #expect(try limited.names(XDS.cluster) == own)

            let open = try NodeProcess(on + "envoy.clusters_max = 4")
            for app in own + (0..<9).map({ "m.\($0)" }) {
                try open.add("a", "http://10.0.0.1:1", [("appid", app)])
            }
            let all = try ADS(open)
            all.ask(XDS.cluster, [])
            #expect(try all.names(XDS.cluster).map { $0.prefix(1) } == ["d", "d", "m", "m"])
        }

        @Test func `a right that is revoked ends an open stream`() throws {
            let guarded = try GuardedNode(more: on + "polls.hold_seconds = 1")
            let ads = try ADS(guarded.node)
            ads.ask(XDS.endpoints, ["demo.app"])
            #expect(try ads.endpoints() == ["demo.app"])
            try guarded.folder.write("auth.toml", "[others]\nread = []\n")
            guard case .status(7, _)? = ads.event else { throw Failure("the stream goes on") }
        }

        @Test func `a denied app is never sent, and costs the others nothing`() throws {
            let rights = "read = [\"dev/demo.*\"]\n[others]\nwrite = [\"dev/open\"]\n"
            let guarded = try GuardedNode(rights: rights, more: on)
            let node = guarded.node
            let header = ["Discovery-Token: \(GuardedNode.token)"]
            #expect(try node.post("/discovery/register", Form.register("a"), header).code == 0)
            try node.add("b", "http://10.0.0.2:80", [("appid", "open")])

            let stranger = try ADS(node)
            stranger.ask(XDS.listener, ["demo.app"])
            guard case .status(7, let text)? = stranger.event else { throw Failure("no refusal") }
            #expect(text.hasPrefix("others may not read dev/demo.app"))
            let wrong = try ADS(node, XDS.node(metadata: ["discovery.token": "stale"]))
            wrong.ask(XDS.cluster, [])
            #expect(wrong.event == .status(7, "ACL not found"))

            let byMetadata = try ADS(
                node, XDS.node(metadata: ["discovery.token": GuardedNode.token]))
            let byHeader = try ADS(
                node, headers: [("authorization", "Bearer \(GuardedNode.token)")])
            for ads in [byMetadata, byHeader] {
                ads.ask(XDS.cluster, [])
                #expect(try ads.names(XDS.cluster) == ["demo.app"])
                ads.ask(XDS.endpoints, ["open", "demo.app"])
                #expect(try ads.endpoints() == ["demo.app", "0 sh001/10 10.0.0.1:80/10"])
            }
            #expect(byHeader.client.next(on: byHeader.stream, within: 200) == nil)
        }

        @Test func `a wrong name, message or method is refused with its cause`() throws {
            let node = try NodeProcess(on)
            let ads = try ADS(node)
            ads.ask(XDS.listener, ["dev/"])
            guard case .status(3, let text)? = ads.event else { throw Failure("no refusal") }
            #expect(text.contains("a resource's name") && text.contains("ENV/APPID"))
            let broken = ads.client.open(HTTP2Client.head(XDS.path))
            ads.client.send([0x0A, 9], on: broken)
            #expect(
                ads.client.next(on: broken)
                    == .status(3, "the message ends too early, after 2 bytes"))
            let unknown = ads.client.open(HTTP2Client.head("/a/b"))
            #expect(ads.client.next(on: unknown) == .status(12, "there is no method /a/b"))
            let without = try NodeProcess("")
            let socket = TestSocket()
            #expect(socket.connect(port: without.port) == 0 && socket.send(Frame.preface))
            #expect(socket.receiveSome()?.starts(with: "HTTP/1.1 ".utf8) == true)
        }
    }
}
