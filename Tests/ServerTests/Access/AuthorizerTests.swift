import DiscoveryCore
import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryServer

/// The caller is a stranger who may write `dev/demo.*`, and read `dev/open` too.
@Suite struct AuthorizerTests {
    private static let nodes = "infra.discovery"

    private let authorizer: Authorizer
    private var caller: Caller
    /// Has the bytes of another request first.
    private var batch = Batch()

    init() throws {
        let folder = try TemporaryFolder()
        try folder.write("auth.toml", "[others]\nwrite = ['dev/demo.*']\nread = ['dev/open']")
        var settings = AuthSettings()
        (settings.mode, settings.file) = (.enforce, folder.path(of: "auth.toml"))
        let audit = AuditLog(path: "", logger: silentLogger)
        let rights = Rights(try Rights.read(settings), logger: silentLogger, audit: audit)
        var admission = NodeAdmission()
        admission.token = "secret"
        authorizer = Authorizer(
            peers: try PeerGuard.read(admission).value, rights: rights, audit: audit)
        caller = Caller(
            source: .local(1), address: "192.0.2.1",
            principal: rights.principals?.principal(Credentials(remote: "192.0.2.1"), at: 0))
        _ = batch.store(apps: [(try appKey(Self.nodes), 0)])
    }

    private mutating func allows(_ operations: [Operation]) -> [Bool] {
        operations.map { operation in
            var encoder = bilibili(.plain)
            do {
                try authorizer.authorize(
                    operation, for: caller, in: &batch, encoder: &encoder)
            } catch {
                return false
            }
            return true
        }
    }

    /// Register, cancel, set and renew of one instance.
    private mutating func writes(_ appid: String, env: String = "dev", by sender: Sender = .client)
        throws -> [Operation]
    {
        let instance = try Sample(env: env, appid: appid).instance()
        let (key, range) = (instance.key, batch.store(instance.key.packed))
        return [
            .register(
                Registration(key: key, content: instance.content, status: .up, sender: sender)),
            .cancel(Cancellation(key: range, sender: sender)),
            .set(SetRequest(changes: [SetRequest.Change(key: key, status: .up)], sender: sender)),
            .renew(Renewal(key: range, sender: sender)),
        ]
    }

    private mutating func query(_ appids: String..., waits: Bool = false) throws -> Operation {
        let apps = batch.store(apps: try appids.map { (try appKey($0), 0) })
        return .query(Query(.apps(apps), wait: waits ? Query.Wait(hold: 1) : nil))
    }

    @Test mutating func `a client's write needs the right to write the app, its renewal nothing`()
        throws
    {
        let (own, other) = (try writes("demo.app"), try writes("open"))
        let allowed = (allows(own), allows(other))
        #expect(allowed == ([true, true, true, true], [false, false, false, true]))
    }

    @Test mutating func `a set needs the right for each of its apps`() throws {
        let changes = try ["demo.app", "open"].map {
            SetRequest.Change(key: try Sample(appid: $0).instance().key, status: .up)
        }
        let allowed = allows([.set(SetRequest(changes: changes))])
        #expect(allowed == [false])
    }

    @Test(arguments: [Sender.ownZone, .otherZone])
    mutating func `only nodes may send what comes as from a node`(_ sender: Sender) throws {
        let relayed = try writes("demo.app", by: sender) + [.exchange(.compare(digest: 0))]
        let byStranger = allows(relayed)
        caller.isNode = true
        let byNode = allows(relayed)
        #expect(!byStranger.contains(true) && !byNode.contains(false))
    }

    @Test(arguments: ["dev", "prod"])
    mutating func `only nodes may write who is a node, whatever the ACLs say`(_ env: String) throws
    {
        caller.principal = nil
        let (nodes, others) = (try writes(Self.nodes, env: env), try writes("infra.discovery2"))
        let allowed = (allows(nodes), allows(others))
        #expect(allowed == ([false, false, false, true], [true, true, true, true]))
    }

    @Test mutating func `a read needs the right to read what it names`() throws {
        let allowed: [Operation] = [
            try query("open", "demo.a", Self.nodes), .why(EventQuery(app: try appKey("open"))),
            .nodes(), .query(Query(.catalog(env: bytes("dev")))),
        ]
        let refused: [Operation] = [
            try query("open", "secret"), try query("secret", waits: true), .drains,
            .why(EventQuery(app: try appKey("secret"))), .query(Query(.everything)),
            .inspect(env: bytes("dev"), app: try appKey("secret")),
        ]
        let results = (allows(allowed), allows(refused))
        #expect(!results.0.contains(false) && !results.1.contains(true))
        caller.isAdmin = true
        let byOperator = allows(refused)
        #expect(!byOperator.contains(false))
    }

    @Test mutating func `a wait goes on without the apps that the caller may not read`() throws {
        let wait = try query("secret", "open", waits: true)
        let allowed = allows([wait])
        #expect(allowed == [true] && batch.askedApps.map(\.isDenied) == [false, true, false])
    }

    @Test
    mutating func `a drain needs an operator or the right to write, and no right covers nodes`() {
        let drains: [Operation] = ["demo.app", "open", Self.nodes].map {
            .drain(
                DrainRequest(
                    env: bytes("dev"), appid: bytes($0), zone: [], hostname: [1], length: 1))
        }
        let byStranger = allows(drains)
        #expect(byStranger == [true, false, false])
        for known in [
            Caller(source: .local(1), address: "127.0.0.1"),
            Caller(source: .local(1), address: "::1"),
            Caller(source: .local(1), address: "192.0.2.1", isNode: true),
            Caller(source: .local(1), address: "192.0.2.1", isAdmin: true),
        ] {
            caller = known
            let byOperator = allows(drains)
            #expect(byOperator == [true, true, true])
        }
    }
}
