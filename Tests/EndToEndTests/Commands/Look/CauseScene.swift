import TestSupport
import Testing

@testable import ProcessSupport

/// A node with one app for each way in which a protocol or a source keeps an instance out.
struct CauseScene {
    struct Case {
        let app: String
        let state: String
        let cause: String
    }

    let node: NodeProcess
    private(set) var cases: [Case] = []
    private let closed: ReservedPort
    private let folder: TemporaryFolder

    static let notReady = "it is marked as not ready"
    static let fullDisk = #"its check "disk" is critical: full"#

    init() throws {
        (closed, folder) = (try ReservedPort(), try TemporaryFolder())
        node = try NodeProcess(NodeProcess.allowsLoopback + NodeProcess.foreignProtocols)
        try addNative()
        try addConsul()
        try addEureka()
        try addMirroredConsul()
        try addMirroredEureka()
        try addImported()
    }

    private mutating func expect(_ app: String, _ state: String, _ cause: String) {
        cases.append(Case(app: app, state: state, cause: cause))
    }

    func register(_ host: String, app: String, _ fields: [(String, String)] = []) throws {
        try #require(try node.register(host, [("appid", app)] + fields).code == 0)
    }

    private mutating func addNative() throws {
        let address = ("addrs", "http://\(closed.address)")
        try register("h", app: "native.waiting", [("status", "2")])
        expect("native.waiting", "waiting", Self.notReady)
        try register(
            "h", app: "native.check", [address, ("metadata", #"{"discovery.check":"/"}"#)])
        expect("native.check", "failing", "refuses connections")
        try register("h", app: "native.ttl", [("metadata", #"{"discovery.check":"ttl=1s"}"#)])
        expect("native.ttl", "unreachable", "ttl of 1s has run out")
        // The node's own lease of 90 s keeps it from evicting the instance during the test.
        try register("h", app: "native.lease", [("metadata", #"{"discovery.lease":"5s"}"#)])
        expect("native.lease", "unknown", "no node can tell whether it is alive")
        let provider = try ProviderProcess("h", at: node)
        provider.kill()
        expect("demo.app", "failing", "port \(provider.process.port) refuses connections")
    }

    private mutating func addConsul() throws {
        let check = #","Check":{"CheckID":"c","Name":"disk","TTL":"1h"}"#
        for (source, name, more) in [
            (11, "ttl", check), (12, "maintenance", ""), (13, "machine", ""), (14, "host", ""),
        ] {
            let service = #"{"ID":"s","Name":"consul.\#(name)"\#(more)}"#
            try node.agent("service/register", service, source: UInt8(source))
        }
        try node.agent("check/update/c", #"{"Status":"critical","Output":"full"}"#, source: 11)
        expect("consul.ttl", "failing", Self.fullDisk)
        try node.agent("service/maintenance/s?enable=true&reason=upgrade", source: 12)
        expect("consul.maintenance", "waiting", "it is in maintenance: upgrade")
        try node.agent("maintenance?enable=true", source: 13)
        expect("consul.machine", "waiting", "its machine is in maintenance")
        try node.agent("check/register", #"{"Name":"load","TTL":"1h"}"#, source: 14)
        expect("consul.host", "failing", "its machine fails a check")
        let entry = """
            {"Node":"db","Address":"192.0.2.1","Service":{"ID":"s","Service":"consul.catalog"},
            "Check":{"CheckID":"_nomad-check-1","Name":"disk","ServiceID":"s",
            "Status":"critical","Output":"full"}}
            """
        try node.send("PUT", "/v1/catalog/register", entry)
        expect("consul.catalog", "failing", Self.fullDisk)
    }

    private mutating func addEureka() throws {
        try node.eureka("e", app: "EUREKA.STARTING", #","status":"STARTING""#)
        expect("eureka.starting", "waiting", "its provider reports STARTING")
        try node.eureka("e", app: "EUREKA.OVERRIDE", port: 81)
        try node.send("PUT", "/eureka/apps/EUREKA.OVERRIDE/e/status?value=OUT_OF_SERVICE")
        expect("eureka.override", "waiting", "its status is overridden with OUT_OF_SERVICE")
    }

    private mutating func addMirroredConsul() throws {
        let consul = try CheckedService(status: 404)
        func serve(_ path: String, _ json: String) {
            consul.answer("/v1/\(path)"[...], json: json, headers: ["X-Consul-Index: 5"])
        }
        serve("catalog/datacenters", #"["dc1"]"#)
        serve("catalog/services", #"{"copy.check":[],"copy.maintenance":[]}"#)
        serve("health/state/any", "[]")
        for (app, check) in [
            ("copy.check", #""CheckID":"c","Name":"disk","Output":"full""#),
            ("copy.maintenance", #""CheckID":"_service_maintenance:s","Name":"Maintenance""#),
        ] {
            let entry = """
                [{"Node":{"Node":"vm","Address":"192.0.2.2"},
                "Service":{"ID":"s","Service":"\(app)","Port":80},
                "Checks":[{\(check),"ServiceID":"s","Status":"critical"}]}]
                """
            serve("health/service/\(app)", entry)
        }
        try follow(["mirror", "consul", consul.url], until: "copy.check", "copy.maintenance")
        withExtendedLifetime(consul) {}
        expect("copy.check", "failing", Self.fullDisk)
        expect("copy.maintenance", "waiting", #"its check "Maintenance" is critical"#)
    }

    private mutating func addMirroredEureka() throws {
        let eureka = try CheckedService(status: 404)
        let apps = """
            {"applications":{"apps__hashcode":"DOWN_1_","application":[{"name":"COPY.DOWN",
            "instance":[{"instanceId":"e","hostName":"h","app":"COPY.DOWN","ipAddr":"192.0.2.3",
            "status":"DOWN","dataCenterInfo":{"name":"MyOwn"}}]}]}}
            """
        eureka.answer("/eureka/apps", json: apps)
        try follow(["mirror", "eureka", eureka.url + "/eureka"], until: "copy.down")
        withExtendedLifetime(eureka) {}
        expect("copy.down", "waiting", "its provider reports DOWN")
    }

    private mutating func addImported() throws {
        let api = try APIServer()
        api.put("one", [SliceText.pod("p", "192.0.2.4", #""ready":false"#)], app: "pod")
        try folder.write("token", "first")
        let flags = [
            "--cluster", "east", "--api", "http://127.0.0.1:\(api.port)", "--api-token-file",
            folder.path(of: "token"), "--zone-map", "east-a=sh001",
        ]
        try follow(["kubernetes", "import"] + flags, until: "pod")
        withExtendedLifetime(api) {}
        expect("pod", "waiting", Self.notReady)
        let names = #""env":"dev","zone":"sh001","appid":"file","hostname":"h""#
        try folder.write("lines", #"{\#(names),"addrs":["tcp://192.0.2.5:1"],"status":2}"#)
        try #require(try Command.run(["import", folder.path(of: "lines")], node).code == 0)
        expect("file", "waiting", Self.notReady)
    }

    /// Runs an importer until it has registered the apps. Its instances outlast it.
    private func follow(_ words: [String], until apps: String...) throws {
        let importer = try Command.start(words + ["--env", "dev"], node)
        let isDone = try eventually(within: 30) {
            try apps.allSatisfy {
                try node.get("/discovery/fetch?env=dev&appid=\($0)&status=3").code == 0
            }
        }
        try #require(isDone, "\(importer.errors.text)")
    }
}
