import DiscoveryCore
import TestSupport
import Testing

/// Which writes wait for the disk, and for how long.
@Suite struct DurableWriteTests {
    private let cluster = TestCluster()

    /// The store has finished its first transactions.
    private func start(seeds: [String] = [], hasStore: Bool = true) -> TestNode {
        let node = cluster.start("d1", seeds: seeds) { $0.hasStore = hasStore }
        cluster.wait(TimeSpan.second)
        for _ in 0..<2 { sync(node) }
        return node
    }

    private func sync(_ node: TestNode) { node.send { _, _ in .saved(isEmpty: false) } }

    private func register(_ host: String, at node: TestNode) -> RequestID {
        let content = content(metadata: TestCluster.permanent)
        let registration = Registration(key: key(host), content: content, status: .up)
        return node.send { id, _ in .requested(id, .register(registration)) }
    }

    private func update(_ host: String, at node: TestNode, check: UInt8? = nil) -> RequestID {
        var request = SetRequest(changes: [.init(key: key(host), status: .waiting)])
        request.check = check
        return node.send { [request] id, _ in .requested(id, .set(request)) }
    }

    /// Nil without a response.
    private func isStored(_ request: RequestID, at node: TestNode) -> Bool? {
        if case .done(let isStored)? = node.take(request) { isStored } else { nil }
    }

    @Test(arguments: ["update", "deregistration", "lease"])
    func `each write to a permanent instance waits for the sync`(kind: String) {
        let node = start()
        let first = register("db", at: node)
        #expect(isStored(first, at: node) == nil)
        sync(node)
        #expect(isStored(first, at: node) == true)
        let second =
            switch kind {
            case "update": update("db", at: node)
            case "deregistration": node.cancelling("db")
            default: node.registering("db")
            }
        // A lease leaves the tombstone of the permanent instance.
        let rows = kind == "lease" ? 2 : 1
        #expect(isStored(second, at: node) == nil && node.saves.last?.rows.count == rows)
        sync(node)
        #expect(isStored(second, at: node) == true)
    }

    @Test(arguments: [true, false])
    func `a repeated deregistration waits for the first one`(isByID: Bool) {
        let node = start()
        _ = register("db", at: node)
        sync(node)
        let first = node.cancelling("db")
        let second = node.send { id, batch in
            .requested(id, .cancel(Cancellation(key: batch.store(isByID ? [] : key("db").packed))))
        }
        #expect(node.take(second) == nil)
        for _ in 0..<2 { sync(node) }
        #expect(node.take(first)?.code == 0 && node.take(second)?.code == (isByID ? 0 : -404))
        #expect(node.cancel("db")?.code == -404)
    }

    @Test func `writes share a sync, and each is written once`() {
        let node = start()
        let requests = (0..<2_000).map { register("db\($0)", at: node) }
        sync(node)
        #expect(requests.count { isStored($0, at: node) == true } == 1)
        sync(node)
        #expect(requests.count { isStored($0, at: node) == true } == 1_999)
        #expect(node.saves.flatMap(\.rows).count == 2_000 && node.node.unsavedCount == 0)
    }

    @Test func `leases, heartbeats, reports of checks and reads do not wait`() {
        let node = start()
        _ = register("db", at: node)
        #expect(node.register("web")?.code == 0 && node.renew("db")?.code == 0)
        #expect(node.fetch()?.code == 0)
        #expect(isStored(update("db", at: node, check: 0), at: node) == true)
        #expect(isStored(node.cancelling("web"), at: node) == true)
    }

    @Test func `a node without a store does not wait`() {
        let node = start(hasStore: false)
        #expect(isStored(register("db", at: node), at: node) == true)
    }

    @Test func `a hanging disk costs one wait of 2 s, and no write fails`() {
        let node = start()
        let first = register("db1", at: node)
        node.wait(1_999 * TimeSpan.millisecond)
        #expect(isStored(first, at: node) == nil)
        node.wait(TimeSpan.millisecond)
        #expect(isStored(first, at: node) == false)
        #expect(node.node.facts(at: node.now).lastUnstoredWrite == node.now.monotonic)
        #expect(isStored(register("db2", at: node), at: node) == false)
        sync(node)
        #expect(isStored(register("db3", at: node), at: node) == nil)
    }

    @Test func `nothing waits for a disk that is known to fail`() {
        let node = start()
        node.send { _, _ in .storeFailed }
        #expect(isStored(register("db", at: node), at: node) == false)
    }

    @Test func `a stop does not end the wait for the disk`() {
        let node = start()
        let request = register("db", at: node)
        node.send { _, _ in .stopping }
        #expect(isStored(request, at: node) == nil)
        sync(node)
        #expect(isStored(request, at: node) == true)
    }

    @Test func `a peer that has the write stands in for the disk`() {
        _ = cluster.record("p1")
        let node = start(seeds: ["p1"])
        let request = register("db", at: node)
        cluster.settle()
        #expect(isStored(request, at: node) == true)
    }

    @Test(arguments: ["silent", "failing", "bilibili"])
    func `no other peer stands in for the disk`(kind: String) {
        let peer = cluster.record("p1", isBilibili: kind == "bilibili")
        let node = start(seeds: ["p1"])
        if kind != "bilibili" { peer.answer = { _ in kind == "silent" ? nil : .failed("reset") } }
        let request = register("db", at: node)
        cluster.wait(TimeSpan.second)
        #expect(isStored(request, at: node) == nil)
        sync(node)
        #expect(isStored(request, at: node) == true)
    }
}
