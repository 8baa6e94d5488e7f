import DiscoveryCore
import TestSupport
import Testing

/// Records reach nodes in any order, and more than once.
struct MergeTests {
    private func record(_ random: inout SplitMix64, base: RecordVersion) -> Record {
        // Few versions and contents, so that ties are frequent.
        let version = base.advanced(by: Int64.random(in: 0..<4, using: &random))
        if Int.random(in: 0..<3, using: &random) == 0 {
            return Record(key: key("h1"), version: version, kind: .cancelled)
        }
        return CoreTests.record(
            "h1", version: version,
            content: content(version: ["a", "b", "c"].randomElement(using: &random) ?? "a"),
            status: Bool.random(using: &random) ? .up : .waiting)
    }

    /// `isBilibili`: as a bilibili node tells it, write by write.
    private func apply(_ records: [Record], isBilibili: Bool) -> String {
        let test = TestNode()
        for record in records {
            guard isBilibili else {
                test.hear([record])
                continue
            }
            guard let state = record.state else {
                _ = test.cancel("h1", sender: .ownZone, version: record.version)
                continue
            }
            let release = String(decoding: state.content.unpacked.version, as: UTF8.self)
            _ = test.register(
                "h1", status: state.status, release: release, sender: .ownZone,
                version: record.version)
        }
        guard let instance = test.held("h1") else { return "gone" }
        let version = String(decoding: instance.content.unpacked.version, as: UTF8.self)
        return "\(instance.version) \(version) \(instance.status)"
    }

    @Test func `merging is commutative, associative and idempotent`() {
        let seed = Seed("CORE_SEED")
        var random = seed.generator
        let base = TestNode.start.wall - TimeSpan.hour
        for round in 0..<Rounds.of(3_000) {
            let records = (0..<Int.random(in: 2...5, using: &random)).map { _ in
                record(&random, base: RecordVersion(at: base))
            }
            let expected = apply(records, isBilibili: false)
            let again = (records + records).shuffled(using: &random)
            let result = apply(again, isBilibili: Bool.random(using: &random))
            #expect(result == expected, "\(seed), round \(round): \(records)")
            if result != expected { return }
        }
    }

    /// Defect: the deregistration came from a node whose clock was ahead. The client, which had
    /// registered again long after, was gone until its next renewal.
    @Test func `an older deregistration with a newer version does not undo a registration`() {
        for (age, isUndone) in [(TimeSpan.minute, false), (TimeSpan.second, true)] {
            let node = TestNode()
            node.announce("127.0.0.1:7171")
            // Defect: an instance that had renewed before was removed all the same.
            _ = node.register("h1")
            node.wait(TimeSpan.second)
            _ = node.renew("h1")
            node.wait(20 * TimeSpan.second)
            _ = node.register("h1", release: "2")
            node.wait(5 * TimeSpan.second)
            let version = node.now.version + 300 * TimeSpan.second
            let newer = node.hear([
                Record(key: key("h1"), version: version, kind: .cancelled, age: age)
            ]).newer
            #expect(node.hosts() == (isUndone ? [] : ["h1"]))
            #expect(newer.map { $0.version > version } == (isUndone ? [] : [true]))
        }
    }

    @Test func `a deregistration applies though the clock was set back since the registration`() {
        let node = TestNode()
        node.announce("127.0.0.1:7171")
        _ = node.register("h1")
        node.now.wall -= TimeSpan.hour
        let version = (node.held("h1")?.version ?? 0) + 1
        node.hear([Record(key: key("h1"), version: version, kind: .cancelled)])
        #expect(node.hosts() == [])
    }

    @Test func `a relayed deregistration is remembered no longer than where it was made`() {
        let node = TestNode()
        let age = node.node.settings.tombstoneLifetime - 10 * TimeSpan.second
        let version = node.now.version
        let cancel = Record(key: key("h1"), version: version, kind: .cancelled, age: age)
        let older = CoreTests.record("h1", version: version - 1)
        node.hear([cancel])
        node.hear([older])
        #expect(node.hosts() == [])
        node.wait(11 * TimeSpan.second)
        node.hear([older])
        #expect(node.hosts() == ["h1"])
    }

    @Test func `who tells something old is answered with what is newer`() throws {
        let node = TestNode()
        let version = node.now.version
        _ = node.register("h1")
        node.hear([Record(key: key("h2"), version: version, kind: .cancelled)])
        let old = ["h1", "h2"].map { CoreTests.record($0, version: version - 1) }
        let newer = node.hear(old).newer
        #expect(newer.map(\.key) == [key("h1"), key("h2")])
        #expect(newer.map { $0.state == nil } == [false, true])
        #expect(newer.allSatisfy { $0.version == version })
    }

    @Test func `a version that only a wrong clock can have made is refused, and said so once`() {
        let node = TestNode()
        let future = (1...3).map {
            CoreTests.record("h\($0)", version: node.now.version + 25 * TimeSpan.hour)
        }
        #expect(node.hear(future).refused == future.map(\.key))
        #expect(node.hosts() == [])
        let notes = node.notes.count { if case .versionRefused = $0 { true } else { false } }
        #expect(notes == 1 && node.node.statistics.refusedVersions == 3)
    }
}
