import TestSupport
import Testing

@testable import DiscoveryCore

/// The timestamp by which a client says which list it has.
struct LatestTimestampTests {
    private let contents: [UInt64] = [0, 1, 2, 77, .max]

    private func timestamp(writtenAt versions: WallTime?...) -> LatestTimestamp {
        var timestamp = LatestTimestamp()
        for version in versions { timestamp.change(version: version.map(RecordVersion.init(at:))) }
        return timestamp
    }

    @Test(arguments: [0, 7, 1 << 53 + 1, 1 << 53 + 3, 1_795_780_003_939_811_288])
    func `a timestamp is rounded like a double`(first: Int64) {
        for latest in first..<first + 600 {
            #expect(LatestTimestamp.rounded(latest) == UInt64(Double(latest)))
        }
    }

    @Test func `equal contents are told to be equal, whatever has happened on each node`() {
        let short = timestamp(writtenAt: TestNode.start.wall)
        let long = timestamp(writtenAt: nil, TestNode.start.wall + TimeSpan.hour, nil, nil)
        for content in contents {
            #expect(!LatestTimestamp.differ(short.value(for: content), long.value(for: content)))
            for other in contents where other != content {
                #expect(LatestTimestamp.differ(short.value(for: content), long.value(for: other)))
            }
        }
    }

    @Test func `on one node every change gives a greater timestamp, whatever the content`() {
        var timestamp = LatestTimestamp()
        var last: Int64 = 0
        let versions: [WallTime?] = [
            nil, TestNode.start.wall, nil, TestNode.start.wall, TestNode.start.wall - TimeSpan.day,
            TestNode.start.wall + 1, nil, TestNode.start.wall + TimeSpan.hour,
        ]
        for (version, content) in zip(versions, contents + contents.reversed()) {
            timestamp.change(version: version.map(RecordVersion.init(at:)))
            #expect(timestamp.value(for: content) > last)
            last = timestamp.value(for: content)
        }
    }

    @Test func `a timestamp is never behind the write that it tells of`() {
        let written = TestNode.start.wall
        let value = timestamp(writtenAt: written).value(for: 5)
        #expect(WallTime(value) > written - 2 * TimeSpan.millisecond)
        #expect(WallTime(value) < written + 2 * TimeSpan.millisecond)
    }

    @Test func `a timestamp is never 0, which a client sends that has no list yet`() {
        for content in 0..<10_000 as Range<UInt64> {
            #expect(LatestTimestamp().value(for: content) > 0)
        }
    }

    @Test func `a write from the end of time does not overflow`() {
        var timestamp = timestamp(writtenAt: WallTime(.max))
        timestamp.change(version: nil)
        #expect(timestamp.value(for: 5) > 0)
    }

    @Test func `changes that a wrong clock dated into the future count as made now`() {
        let now = TestNode.start.wall
        var timestamp = timestamp(writtenAt: now + 3 * TimeSpan.day)
        timestamp.clamp(to: now)
        #expect(WallTime(timestamp.value(for: 5)) < now + 2 * TimeSpan.millisecond)
        let before = timestamp.value(for: 5)
        timestamp.clamp(to: now + TimeSpan.day)
        #expect(timestamp.value(for: 5) == before, "nothing is dated ahead")
    }

    @Test func `a list is news to a client with another and smaller timestamp`() {
        let old = timestamp(writtenAt: TestNode.start.wall)
        let new = timestamp(writtenAt: TestNode.start.wall + TimeSpan.second)
        #expect(LatestTimestamp.isNews(new.value(for: 2), to: old.value(for: 1)))
        #expect(LatestTimestamp.isNews(new.value(for: 2), to: 0))
        #expect(!LatestTimestamp.isNews(new.value(for: 1), to: old.value(for: 1)), "the same list")
        #expect(!LatestTimestamp.isNews(old.value(for: 1), to: new.value(for: 2)), "perhaps older")
    }

    @Test func `an application that comes back goes on where another one ended`() {
        let early = timestamp(writtenAt: TestNode.start.wall)
        let late = timestamp(writtenAt: TestNode.start.wall + TimeSpan.second)
        for timestamp in [LatestTimestamp.later(early, late), .later(late, early)] {
            #expect(timestamp.value(for: 1) == late.value(for: 1))
        }
    }
}
