import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct ConsumerTests {
    private struct Table {
        var table = ConsumerTable(hashSeed: 1, at: TestNode.start.monotonic)
        var now = TestNode.start

        mutating func read(
            _ app: String, host: String = "", from source: UInt64 = 1, as principal: String = "",
            isUnverified: Bool = false
        ) {
            let client = ClientIdentity(address: "10.0.0.\(source)", principal: principal)
            let report = ReadReport(
                [Consumer(of: appKey(app), client: client, host: host)], source: source,
                isUnverified: isUnverified)
            table.note(report, at: now.monotonic, isKnown: Self.isKnown)
        }

        func page(_ app: String) -> ConsumerPage {
            table.page(.app(appKey(app)), at: now, isKnown: Self.isKnown)
        }

        func hosts(_ app: String) -> [String] { page(app).rows.map(\.consumer.host) }

        private static func isKnown(_ app: AppKey) -> Bool { app.packed.last == UInt8(ascii: "!") }
    }

    @Test func `invented apps displace nobody, and truncate no list of a known app`() {
        var table = Table()
        table.read("shop!", host: "web")
        for number in 0..<20_000 { table.read("invented\(number)") }
        table.read("pay!", host: "web")
        #expect(table.table.count == 102)
        #expect(table.hosts("shop!") == ["web"] && table.hosts("pay!") == ["web"])
        #expect(!table.page("shop!").isTruncated && table.page("invented").isTruncated)
    }

    @Test func `invented callers fill only their own quota`() {
        var table = Table()
        table.read("shop!", host: "web")
        for number in 0..<20_000 { table.read("shop!", host: "invented\(number)") }
        table.read("shop!", host: "other machine", from: 2)
        table.read("shop!", host: "other team", as: "pay")
        table.read("pay!", host: "same machine")
        #expect(table.table.count == 503 && table.page("shop!").isTruncated)
        #expect(Set(table.hosts("shop!")).isSuperset(of: ["web", "other machine", "other team"]))
        #expect(table.hosts("pay!") == ["same machine"] && !table.page("pay!").isTruncated)
    }

    @Test func `readers of invented envs count as readers of unknown apps`() {
        let node = TestNode()
        _ = node.register("h1")
        for env in ["dev"] + (0..<300).map({ "invented\($0)" }) {
            let consumer = Consumer(of: appKey("", env: env), client: ClientIdentity())
            node.send { _, _ in .read(ReadReport([consumer], source: 1)) }
        }
        let page = node.node.consumerPage(.app(appKey("a.b")), at: node.now)
        #expect(node.node.consumerCount == 101 && page.rows.count == 1 && !page.isTruncated)
    }

    @Test func `forged addresses fill only the quota of one app`() {
        var table = Table()
        for source in 0..<20_000 as Range<UInt64> {
            table.read("shop!", from: source, isUnverified: true)
            table.read("invented\(source)", from: source, isUnverified: true)
        }
        table.read("pay!", isUnverified: true)
        table.read("shop!", from: 30_000)
        #expect(table.table.count == 202)
    }

    @Test func `consumers that have stopped make room, and are forgotten after a day`() {
        var table = Table()
        for number in 0..<500 { table.read("shop!", host: "old\(number)") }
        table.now.monotonic += 15 * TimeSpan.minute
        for _ in 0..<2 { table.read("shop!", host: "new") }
        #expect(table.hosts("shop!").contains("new") && table.page("shop!").isTruncated)
        table.now.monotonic += TimeSpan.day
        #expect(table.hosts("shop!") == [] && !table.page("shop!").isTruncated)
        for _ in 0..<200 { table.read("pay!") }
        #expect(table.table.count == 1)
    }

    private func read(_ app: String, _ host: String, _ address: String, at node: TestNode) {
        let consumer = Consumer(
            of: appKey(app), client: ClientIdentity(address: address), host: host)
        node.send { _, _ in .read(ReadReport([consumer], source: 1)) }
    }

    @Test func `the consumers of all nodes are listed once, with the app of each`() throws {
        let (cluster, names) = (TestCluster(), ["d1", "d2", "d3"])
        let nodes = names.map { cluster.start($0, seeds: names) }
        _ = nodes[0].register("web-1", app: "web", addrs: ["http://10.0.0.1:80"])
        _ = nodes[0].register("job-1", app: "job", addrs: ["http://10.0.0.1:81"])
        _ = nodes[0].register("mail-1", app: "mail", addrs: ["http://10.0.0.2:80"])
        read("a.b", "web-1", "10.0.0.1", at: nodes[0])
        read("a.b", "", "10.0.0.1", at: nodes[1])
        cluster.wait(TimeSpan.second)
        read("a.b", "web-1", "10.0.0.1", at: nodes[1])
        read("", "", "10.0.0.2", at: nodes[1])
        cluster.kill("d3")
        var (callers, base) = (MachineApps(), CatalogDiff.Base())
        func ask(_ direction: ConsumerQuery.Direction, _ app: String) throws -> [String] {
            let query = ConsumerQuery(direction, of: appKey(app))
            let id = nodes[0].send { id, _ in .requested(id, .consumers(query)) }
            cluster.wait(TimeSpan.second)
            guard case .consumers(let report, let view?)? = nodes[0].take(id) else {
                return ["none"]
            }
            #expect(report.unheard == ["d3"])
            callers.apply(try #require(CatalogDiff(from: base, to: view)))
            base = CatalogDiff.Base(view)
            return report.rows(among: callers).rows.map { row in
                let caller = ["web", "job", "mail"].first { appKey($0) == row.caller } ?? "?"
                return "\(row.consumer.readsAllApps) \(row.consumer.host) \(caller) \(row.node)"
            }.sorted()
        }
        #expect(
            try ask(.consumers, "a.b") == ["false  ? d2", "false web-1 web d2", "true  mail d2"])
        #expect(try ask(.dependencies, "job") == ["false  ? d2"])
        #expect(try ask(.dependencies, "mail") == ["true  mail d2"])
    }
}
