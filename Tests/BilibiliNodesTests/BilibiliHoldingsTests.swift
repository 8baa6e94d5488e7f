import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryBilibiliNodes

/// What a bilibili node held, as an answer to comparisons.
struct BilibiliHoldingsTests {
    private let hosts = (0..<50).map { "h\($0)" }
    private let all = Array(0..<8 as Range<UInt16>)

    private func holdings(_ records: [Record], skipped: Int = 0) -> BilibiliHoldings {
        BilibiliHoldings(records, skipped: skipped, buckets: 8)
    }

    private func entry(_ record: Record) -> Entries.Entry {
        Entries.Entry(key: record.key, version: record.version, digest: record.digest)
    }

    private func part(of record: Record) -> UInt16 {
        DigestTree.bucket(of: record.key.packed.span, among: 8)
    }

    @Test func `a bilibili node that holds nothing has the sums of an empty registry`() {
        #expect(holdings([]).digests == Array(repeating: 0, count: 8))
    }

    @Test func `a bilibili node with the same records has the sums of a node of this project`() {
        var settings = NodeSettings()
        settings.cluster.buckets = 8
        let now = Moment(
            wall: .epoch + 1_700_000_000 * TimeSpan.second, monotonic: Instant(after: TimeSpan.hour)
        )
        var node = Node(settings: settings, id: NodeID(1), seed: 5, now: now)
        let records = hosts.map { record($0) }
        var changes = Changes(isSameZone: true)
        changes.records = records
        var batch = Batch()
        batch.inputs = [
            .requested(RequestID(1), .exchange(.changes(changes))),
            .requested(RequestID(2), .exchange(.compare(digest: 0))),
        ]
        var effects: [Effect] = []
        node.step(batch, at: now, effects: &effects)
        let sums = effects.compactMap { effect -> [UInt64]? in
            guard case .answer(RequestID(2), .exchanged(.digests(let sums, _))) = effect else {
                return nil
            }
            // A bilibili node has only the buckets of instances, which come first.
            return Array(sums.prefix(settings.cluster.buckets))
        }
        #expect(sums == [holdings(records.reversed()).digests])
    }

    @Test func `what each side lacks or holds older is told, or asked for`() {
        let (same, newerHere, newerThere) = (record("same"), record("here"), record("there"))
        let only = record("only here")
        let entries = Entries(
            buckets: all,
            instances: [
                entry(same), entry(record("here", version: 6)), entry(record("there", version: 8)),
                entry(record("only there")),
            ])
        let told = holdings([same, newerHere, newerThere, only]).differences(
            from: entries, recordsMax: 100)
        #expect(Set(told.records.map(\.key)) == [key("here"), key("only here")])
        #expect(Set(told.wanted) == [key("there"), key("only there")])
        #expect(told.bucketCount == 8)
    }

    @Test func `an answer ends with a whole part, and says how many it is about`() {
        let records = hosts.map { record($0) }
        let absent = (50..<100).map { record("h\($0)") }
        let told = holdings(records).differences(
            from: Entries(buckets: all, instances: absent.map { entry($0) }), recordsMax: 10)
        #expect((1..<8).contains(told.bucketCount))
        let parts = all.prefix(told.bucketCount)
        func isTold(_ record: Record) -> Bool { parts.contains(part(of: record)) }
        #expect(Set(told.records.map(\.key)) == Set(records.filter(isTold).map(\.key)))
        #expect(Set(told.wanted) == Set(absent.filter(isTold).map(\.key)))
    }

    @Test func `what was left out while reading is a difference, told with the first part`() {
        let records = hosts.map { record($0) }
        let (whole, partial) = (holdings(records), holdings(records, skipped: 3))
        #expect(all.filter { whole.digests[Int($0)] != partial.digests[Int($0)] } == [0])
        let skipped = all.map { part in
            partial.differences(from: Entries(buckets: [part]), recordsMax: 100).skipped
        }
        #expect(skipped == [3, 0, 0, 0, 0, 0, 0, 0])
    }

    @Test func `parts that there are not hold nothing`() {
        let told = holdings([record("h1")]).differences(
            from: Entries(buckets: [8, .max]), recordsMax: 100)
        #expect(told.records.isEmpty && told.bucketCount == 2)
    }
}
