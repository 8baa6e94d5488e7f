import DiscoveryCore
import Testing

@testable import DiscoveryServer

@Suite struct `What a caller needs` {
    private static let nodes = "infra.discovery"

    private func key(_ appid: String, env: String = "dev") throws -> InstanceKey {
        try #require(
            InstanceKey(
                env: Array(env.utf8), appid: Array(appid.utf8), zone: Array("sh001".utf8),
                hostname: Array("node1".utf8)))
    }

    private func register(_ appid: String, _ sender: Sender) throws -> Input {
        let content = try #require(
            InstanceContent(region: [], version: [], addrs: [], metadata: []))
        return .registered(
            RequestID(1),
            Registration(key: try key(appid), content: content, status: .up, sender: sender))
    }

    /// All that a request about one instance can become, after another request's bytes.
    private func inputs(
        _ appid: String, _ sender: Sender, env: String = "dev"
    ) throws -> (batch: Batch, register: Input, renew: Input, cancel: Input, set: Input) {
        var batch = Batch()
        batch.bytes = try key(Self.nodes).packed
        let key = try key(appid, env: env)
        let range = ByteRange(start: batch.bytes.count, count: key.packed.count)
        batch.bytes += key.packed
        return (
            batch, try register(appid, sender),
            .renewed(RequestID(1), Renewal(key: range, sender: sender)),
            .cancelled(RequestID(1), Cancellation(key: range, sender: sender)),
            .set(
                RequestID(1),
                SetRequest(changes: [SetRequest.Change(key: key, status: .up)], sender: sender))
        )
    }

    @Test(arguments: ["demo.app", "infra.discover", "infra.discovery2", "Infra.discovery", ""])
    func `a client's write needs the right to write the app, its renewal nothing`(
        _ appid: String
    ) throws {
        let own = try inputs(appid, .client)
        let key = try key(appid)
        for input in [own.register, own.cancel, own.set] {
            #expect(Requirement(of: input, in: own.batch) == .writing(key))
        }
        #expect(Requirement(of: own.renew, in: own.batch) == .nothing)
    }

    @Test(arguments: [Sender.ownZone, .otherZone])
    func `only nodes may send what comes as from a node`(_ sender: Sender) throws {
        let relayed = try inputs("demo.app", sender)
        for input in [relayed.register, relayed.renew, relayed.cancel, relayed.set] {
            #expect(Requirement(of: input, in: relayed.batch) == .node)
        }
    }

    @Test(arguments: ["dev", "prod", ""])
    func `only nodes may write who is a node, in every env`(_ env: String) throws {
        let node = try inputs(Self.nodes, .client, env: env)
        for input in [node.register, node.cancel, node.set] {
            #expect(Requirement(of: input, in: node.batch) == .node)
        }
        #expect(Requirement(of: node.renew, in: node.batch) == .nothing)
    }

    @Test func `a question needs the right to read the apps that it names`() throws {
        var batch = Batch()
        var apps: [AppKey] = []
        for appid in ["demo.other", "demo.a", "demo.b"] {
            let app = try #require(AppKey(env: Array("dev".utf8), appid: Array(appid.utf8)))
            let range = ByteRange(start: batch.bytes.count, count: app.packed.count)
            batch.bytes += app.packed
            batch.askedApps.append(AskedApp(app: range, latest: 0))
            apps.append(app)
        }
        let (id, last) = (RequestID(1), batch.askedApps[2].app)
        for input: Input in [
            .fetched(id, Fetch(app: last, zone: .empty, statuses: 1)),
            .balanced(id, Balance(app: last, zone: .empty)),
            .askedWhy(id, EventQuery(app: apps[2])),
        ] {
            #expect(Requirement(of: input, in: batch) == .reading([apps[2]]))
        }
        for input: Input in [
            .fetchedMany(id, FetchMany(first: 1, count: 2, zone: .empty, statuses: 1)),
            .polled(id, Poll(first: 1, count: 2, zone: .empty, hold: 0)),
        ] {
            #expect(Requirement(of: input, in: batch) == .reading([apps[1], apps[2]]))
        }
        for input: Input in [.fetchedAll(id), .askedForDrains(id)] {
            #expect(Requirement(of: input, in: batch) == .readingAll)
        }
    }

    @Test func `only nodes may exchange records, and everybody may ask for nodes`() {
        let (batch, id) = (Batch(), RequestID(1))
        #expect(Requirement(of: .exchanged(id, .compare(sum: 0)), in: batch) == .node)
        for input: Input in [.scheduled([]), .askedForNodes(id), .clientLeft(id), .ticked] {
            #expect(Requirement(of: input, in: batch) == .nothing)
        }
    }

    @Test func `a drain needs an operator or the right to write, and no right covers nodes`() {
        let (env, appid) = (Array("dev".utf8), Array("demo.app".utf8))
        func requirement(_ appid: [UInt8]) -> Requirement {
            let drain = DrainRequest(env: env, appid: appid, zone: [], hostname: [1], length: 1)
            return Requirement(of: .drained(RequestID(1), drain), in: Batch())
        }
        #expect(requirement(appid) == .draining(AppKey(env: env, appid: appid)))
        #expect(requirement(Array(Self.nodes.utf8)) == .draining(nil))
    }
}
