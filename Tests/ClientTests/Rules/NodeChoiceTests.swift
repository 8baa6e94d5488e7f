import DiscoveryClientRules
import DiscoveryJSONAndForms
import Testing

/// The first letter of a node says whether it is given, in the own zone, or in another zone.
@Suite struct NodeChoiceTests {
    typealias Choice = NodeChoice<String>

    enum Event: Sendable {
        case failure
        case switchOver
        case use(String)
        case learn([String], [String])
    }

    private static func choice(_ favourite: Choice.Favourite, after events: [Event]) -> Choice {
        var choice = Choice(given: ["g1", "g2"], favouring: favourite)
        choice.learn(ownZone: ["h1", "h2"], otherZones: ["a1", "a2"])
        for event in events {
            switch event {
            case .failure: choice.moveOn(from: choice.order[0])
            case .switchOver: choice.switchOver()
            case .use(let node): choice.use(node)
            case .learn(let own, let others): choice.learn(ownZone: own, otherZones: others)
            }
        }
        return choice
    }

    private static let table: [(Choice.Favourite, [Event], String)] = [
        (.ownZone, [], "hhaagg"), (.ownZone, [.failure], "haaggh"),
        (.ownZone, [.failure, .failure], "aagghh"),
        (.ownZone, [.failure, .failure, .switchOver], "hhaagg"),
        (.ownZone, [.learn([], ["a9"])], "agg"), (.ownZone, [.learn([], [])], "hhaagg"),
        (.ownZone, [.learn(["h9"], ["a1", "g1"]), .use("h9"), .failure, .use("a1")], "aggh"),
        (.given, [], "gghhaa"), (.given, [.failure, .failure, .failure], "gghhaa"),
        (.given, [.use("a1")], "agghha"), (.given, [.use("a1"), .failure], "gghhaa"),
        (.given, [.use("a1"), .learn(["h1"], ["a1"])], "aggh"),
        (.given, [.use("a1"), .learn(["h1"], ["a2"])], "ggha"),
        (.given, [.learn(["h1", "h2", "h3", "h4", "g1"], ["a1"])], "gghhha"),
    ]

    @Test func `the order of the nodes follows from the events`() {
        for (favourite, events, order) in Self.table {
            let found = String(Self.choice(favourite, after: events).order.compactMap(\.first))
            #expect(found == order, "\(favourite) after \(events)")
        }
    }

    @Test(
        arguments: [
            (nil, nil, true), (nil, "prod/", true), ("prod/", "prod/", true),
            ("prod/", "dev/", false),
            ("prod/", nil, false), ("prod/a", "prod/b", false), ("prod/a", "dev/a", true),
            ("prod/a", "prod/", true),
        ] as [(String?, String?, Bool)])
    func `a learnt address has to state the cluster`(own: String?, stated: String?, admits: Bool) {
        func identity(_ text: String) -> ClusterIdentity {
            let parts = text.split(separator: "/", omittingEmptySubsequences: false)
            return ClusterIdentity(env: String(parts[0]), name: String(parts[1]))
        }
        var choice = Self.choice(.ownZone, after: [])
        choice.cluster = own.map(identity)
        #expect(choice.admits(stated.map(identity)) == admits)
    }

    @Test func `a switch goes to another node of the own zone`() {
        var choice = Self.choice(.ownZone, after: [])
        for _ in 0..<20 {
            let before = choice.order[0]
            choice.switchOver()
            #expect(choice.order[0] != before && choice.isHome)
        }
    }

    @Test(arguments: [Choice.Favourite.given, .ownZone])
    func `requests that fail together leave only one node`(favourite: Choice.Favourite) {
        var choice = Self.choice(favourite, after: [])
        let order = choice.order
        for _ in 0..<2 { choice.moveOn(from: order[0]) }
        #expect(choice.order[0] == order[1])
        choice.learn(ownZone: ["h1", "h2", "h3"], otherZones: [])
        #expect(choice.order[0] == order[1])
    }

    @Test func `a registry of ten thousand nodes is believed in part`() {
        let choice = Self.choice(.ownZone, after: [.learn((0..<10_000).map { "h\($0)" }, [])])
        #expect(choice.learnt.count == Choice.Favourite.ownZone.groupMax)
    }

    @Test(arguments: [
        (["http://10.0.0.1:8080", "grpc://10.0.0.1:9"], "m:8080"), (["https://shop"], "m:443"),
        (["[::1]:81"], "m:81"), (["unix:///run/shop"], "m"), ([], "m"),
    ])
    func `an instance without a name is called after its first port`(addrs: [String], name: String)
    {
        #expect(UsualName.of(addresses: addrs, on: "m") == name)
    }
}
