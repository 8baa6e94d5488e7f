import DiscoveryCore
import TestSupport
import Testing

/// `set` changes the status or the metadata of instances that there are.
struct SetTests {
    @Test func `set changes all hosts or none`() throws {
        let test = TestNode()
        _ = test.register("h1", metadata: [("a", "1"), ("b", "2")])
        _ = test.register("h2")
        let before = try #require(test.fetch(statuses: 3)?.view)
        let refused = test.set([
            .init(key: key("h1"), status: .waiting), .init(key: key("nope"), status: .waiting),
        ])
        guard case .refused(.invalid, let message)? = refused else {
            Issue.record("not refused")
            return
        }
        #expect(message.contains("nope"))
        #expect(test.fetch(statuses: 3)?.view?.latest == before.latest)
        #expect(test.fetch()?.view?.hosts == ["h1", "h2"])

        let entry = InstanceContent.Entry(key: Array("b".utf8), value: Array("3".utf8))
        #expect(
            test.set([
                .init(key: key("h1"), status: .waiting, metadata: .merged([entry])),
                .init(key: key("h2"), metadata: .cleared),
            ])?.code == 0)
        let after = try #require(test.fetch(statuses: 3)?.view)
        #expect(after.instances[0].metadata == ["a": "1", "b": "3"])
        #expect(after.instances[0].status == .waiting && after.instances[1].status == .up)
        #expect(after.instances[0].version > before.instances[0].version)
        #expect(after.latest > before.latest)
        #expect(test.fetch()?.view?.hosts == ["h2"])
    }

    @Test func `metadata cannot grow without bound by one update after the other`() {
        let test = TestNode { $0.metadataBytesMax = 2_000 }
        _ = test.register("h1")
        var refused = 0
        for number in 0..<100 {
            let entry = InstanceContent.Entry(
                key: Array("key\(number)".utf8), value: Array(repeating: 0x78, count: 90))
            let change = SetRequest.Change(key: key("h1"), metadata: .merged([entry]))
            if test.set([change])?.code == -400 { refused += 1 }
        }
        #expect(refused > 70 && refused < 90)
    }

    @Test func `set is no sign of life: it moves neither the lease nor renew_timestamp`() throws {
        let test = TestNode()
        for host in 0..<20 { _ = test.register("h\(host)") }
        let registered = test.now.wall
        for _ in 0..<2 {
            test.wait(44 * TimeSpan.second)
            for host in 1..<20 { _ = test.renew("h\(host)") }
            _ = test.set([.init(key: key("h0"), status: .up)])
        }
        let row = try #require(test.fetch()?.view?.zones.first?.rows.first)
        #expect(row.instance.host == "h0" && row.renewed == registered)
        test.wait(3 * TimeSpan.second)
        #expect(!test.hosts().contains("h0"))
    }

    @Test func `a relayed set that arrives twice changes nothing the second time`() throws {
        let test = TestNode()
        _ = test.register("h1", sender: .ownZone, version: test.now.version)
        test.wait(TimeSpan.second)
        let change = SetRequest.Change(key: key("h1"), status: .waiting)
        let version = test.now.version
        #expect(test.set([change], sender: .ownZone, version: version)?.code == 0)
        let first = try #require(test.fetch(statuses: 3)?.view)
        test.wait(TimeSpan.second)
        #expect(test.set([change], sender: .ownZone, version: version)?.code == 0)
        let second = try #require(test.fetch(statuses: 3)?.view)
        #expect(second === first || second.latest == first.latest)
        #expect(second.instances[0].version == version && second.instances[0].status == .waiting)
    }

    @Test func `an update older than the instance changes nothing`() throws {
        let test = TestNode()
        _ = test.register("h1")
        let stale = test.now.version - TimeSpan.second
        #expect(
            test.set([.init(key: key("h1"), status: .waiting)], sender: .ownZone, version: stale)?
                .code
                == 0)
        #expect(test.fetch()?.view?.hosts == ["h1"])
    }

    private func merging(_ host: String, _ name: String = "b") -> SetRequest.Change {
        let entry = InstanceContent.Entry(key: Array(name.utf8), value: Array("2".utf8))
        return SetRequest.Change(key: key(host), metadata: .merged([entry]))
    }

    /// Defect: an update that named one host a thousand times kept everybody waiting for 0.2 s.
    @Test func `an update names each host once`() throws {
        let test = TestNode()
        _ = test.register("h1", metadata: [("a", "1")])
        #expect(test.set([merging("h1", "b"), merging("h1", "c")])?.code == -400)
        let after = try #require(test.fetch()?.view)
        #expect(after.instances[0].metadata == ["a": "1"])
    }

    @Test func `an update changes instances with a few megabytes at most`() {
        let test = TestNode()
        let hosts = (0..<100).map { "h\($0)" }
        let value = String(repeating: "x", count: 50_000)
        for host in hosts { _ = test.register(host, metadata: [("a", value)]) }
        #expect(test.set(hosts.map { merging($0) })?.code == -400)
        #expect(test.set(hosts.prefix(50).map { merging($0) })?.code == 0)
        let statuses = hosts.map { SetRequest.Change(key: key($0), status: .waiting) }
        #expect(test.set(statuses)?.code == -400)
        #expect(test.set(Array(statuses.prefix(70)))?.code == 0)
    }

    @Test func `large updates are spread over steps, and renewals get in between`() {
        let test = TestNode()
        let hosts = (0..<20).map { "h\($0)" }
        let value = String(repeating: "x", count: 50_000)
        for host in hosts { _ = test.register(host, metadata: [("a", value)]) }
        let changes = hosts.map { SetRequest.Change(key: key($0), status: .waiting) }
        let setting = SetRequest(changes: changes, sender: .client, version: 0)
        var batch = Batch()
        for id in UInt64(1_000)..<1_005 {
            batch.inputs.append(.requested(RequestID(id), .set(setting)))
        }
        test.step(batch)
        #expect(test.answers.count == 1)
        #expect(test.renew("h0")?.code == 0)
        #expect(test.answers.count == 2)
        test.wait(0)
        #expect(test.answers.values.map(\.code) == [0, 0, 0, 0, 0])
    }

    @Test func `metadata cannot get more entries by set than by register`() {
        let test = TestNode()
        _ = test.register("h1")
        func set(_ names: Range<Int>) -> Int? {
            let entries = names.map { number in
                InstanceContent.Entry(key: Array("\(number)".utf8), value: [])
            }
            return test.set([.init(key: key("h1"), metadata: .merged(entries))])?.code
        }
        #expect(set(0..<512) == 0)
        #expect(set(0..<512) == 0)
        #expect(set(512..<513) == -400)
    }
}
