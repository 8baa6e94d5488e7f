import TestSupport
import Testing

@testable import DiscoveryCore

/// The containers of Core against naive ones that do the same.
@Suite struct CollectionTests {
    @Test func `a paged array holds what an array holds, and no page outgrows its size`() {
        let size = PagedArray<Int>.pageSize
        var (paged, plain) = (PagedArray<Int>(), [Int]())
        for number in 0...2 * size {
            paged.append(number)
            plain.append(number)
            paged[number / 2] += 1
            plain[number / 2] += 1
        }
        #expect(Array(paged) == plain)
        #expect(paged.pages.map(\.count) == [size, size, 1])
    }

    @Test func `the apps that polls invent are never copied all at once`() {
        var registry = Registry(hashSeed: 1, buckets: NodeSettings().cluster.buckets)
        for number in 0..<10_000 {
            let key = appKey("made.up.\(number)").packed
            #expect(Int(registry.ensureApp(key.span)) == number)
        }
        #expect(registry.apps.pages.map(\.count) == [4_096, 4_096, 1_808])
    }

    @Test func `a key table finds what a dictionary finds`() {
        let seed = Seed("CORE_SEED")
        var random = seed.generator
        // Few hash values, so that probing wraps around and deletions move entries.
        for bits in [2, 4, 32] {
            var table = KeyTable()
            var hashes: [UInt32: UInt32] = [:]
            for _ in 0..<4_000 {
                let slot = UInt32.random(in: 0..<300, using: &random)
                if let hash = hashes[slot] {
                    table.remove(slot, hash)
                    hashes[slot] = nil
                } else {
                    let hash =
                        UInt32.random(in: 0...UInt32.max, using: &random) >> UInt32(32 - bits)
                    table.insert(slot, hash)
                    hashes[slot] = hash
                }
                #expect(table.count == hashes.count)
                let probe = UInt32.random(in: 0..<300, using: &random)
                let hash = hashes[probe] ?? 1
                let found = table.find(hash) { $0 == probe }
                #expect(found == (hashes[probe] == nil ? nil : probe), "\(seed)")
            }
        }
    }

    @Test func `a timer wheel fires what a sorted list fires`() {
        let seed = Seed("CORE_SEED")
        var random = seed.generator
        var now: Int64 = 12_345
        var wheel = TimerWheel(tick: 10, buckets: 64, now: Instant(now))
        // Slot to the tick it is due at, as the wheel promises it.
        var due: [UInt32: Int64] = [:]
        for _ in 0..<20_000 {
            let slot = UInt32.random(in: 0..<50, using: &random)
            switch Int.random(in: 0..<4, using: &random) {
            case 0, 1:
                let time = now + Int64.random(in: -50...600, using: &random)
                wheel.schedule(slot, at: Instant(time))
                due[slot] = max((time + 9) / 10, now / 10)
            case 2:
                wheel.cancel(slot)
                due[slot] = nil
            default:
                now += Int64.random(in: 0...40, using: &random)
                while let fired = wheel.popDue(at: Instant(now)) {
                    #expect((due[fired] ?? .max) <= now / 10, "\(seed): \(fired) fired early")
                    due[fired] = nil
                }
                #expect(!due.values.contains { $0 < now / 10 }, "\(seed): one was missed")
            }
            #expect(wheel.count == due.count)
            if let next = wheel.nextDue, let first = due.values.min() {
                #expect(
                    next.nanoseconds / 10 <= max(first, now / 10 + 1), "\(seed): it would fire late"
                )
            } else {
                #expect(due.isEmpty == (wheel.nextDue == nil))
            }
        }
    }

    @Test func `what lies beyond the horizon of a wheel comes early, never late`() {
        var wheel = TimerWheel(tick: 10, buckets: 64, now: 0)
        wheel.schedule(0, at: 100_000)
        #expect(wheel.nextDue == 630)
        #expect(wheel.popDue(at: 629) == nil)
        #expect(wheel.popDue(at: 630) == 0)
    }

    @Test func `a jump of a year neither loops nor loses anything`() {
        var wheel = TimerWheel(tick: TimeSpan.millisecond, buckets: 4096, now: 0)
        wheel.schedule(3, at: Instant(after: TimeSpan.second))
        wheel.schedule(4, at: Instant(after: 2 * TimeSpan.second))
        let later = 365 * TimeSpan.day
        #expect(wheel.popDue(at: Instant(after: later)) == 3)
        #expect(wheel.popDue(at: Instant(after: later)) == 4)
        #expect(wheel.popDue(at: Instant(after: later)) == nil)
        wheel.schedule(5, at: Instant(after: later + TimeSpan.second))
        #expect(wheel.popDue(at: Instant(after: later + TimeSpan.second / 2)) == nil)
        #expect(wheel.popDue(at: Instant(after: later + TimeSpan.second)) == 5)
    }

    @Test func `envs that clients make up do not grow the census without end`() {
        var registry = Registry(hashSeed: 1, buckets: 1)
        func insert(_ env: String) -> Slot {
            let instance = Instance(
                key: key("h", env: env), content: content(), status: .up, registered: 1, upSince: 1,
                version: 1)
            let packed = appKey("a.b", env: env).packed
            let app = registry.ensureApp(packed.span)
            return registry.insert(instance, app: app, renewed: WallTime(1))
        }
        let slots = (0...Census.placesMax).map { insert("e\($0)") }
        #expect(registry.census.counts.count == Census.placesMax && registry.census.overflow == 1)
        registry.remove(slots[0])
        _ = insert("later")
        #expect(registry.census.overflow == 1)
        registry.remove(slots[Census.placesMax])
        #expect(registry.census.counts.count == Census.placesMax && registry.census.overflow == 0)
        registry.checkInvariants()
    }

    @Test func `a queue is first in, first out and gives memory back`() {
        var queue = Queue<Int>()
        for number in 0..<1_000 { queue.append(number) }
        for number in 0..<1_000 {
            #expect(queue.first == number)
            #expect(queue.popFirst() == number)
        }
        #expect(queue.popFirst() == nil && queue.isEmpty)
    }

    @Test func `a queue takes an element in front of those that come later`() {
        var queue = Queue<Int>()
        for element in [3, 1, 2, 9, 2, 4] { queue.insert(element) { $0 > element } }
        #expect(queue.popFirst() == 1)
        queue.insert(0) { $0 > 0 }
        queue.append(contentsOf: [5])
        queue.removeAll { $0 == 2 }
        #expect(Array(queue.all) == [0, 3, 4, 9, 5])
    }

    @Test func `arithmetic on stamps holds at the ends of the range`() {
        #expect(Int64.max.addingSaturated(1) == .max)
        #expect(Int64.min.addingSaturated(-1) == .min)
        #expect((5 as Int64).addingSaturated(-7) == -2)
    }

    @Test func `equal contents have equal bytes, whatever the order of the metadata`() {
        let one = content(metadata: [("b", "2"), ("a", "1"), ("a", "3")])
        let two = content(metadata: [("a", "3"), ("b", "2")])
        #expect(one == two)
        #expect(one.isPlain && !content(metadata: [("a", "<")]).isPlain)
        #expect(
            one.unpacked.metadata.map { String(decoding: $0.value, as: UTF8.self) } == ["3", "2"])
    }

    @Test func `fields and lists that do not fit are refused, not cut`() {
        let long = Array(repeating: UInt8(ascii: "x"), count: 65_536)
        #expect(InstanceContent(region: long, version: [], addrs: [], metadata: []) == nil)
        #expect(InstanceContent(region: [], version: [], addrs: [long], metadata: []) == nil)
        #expect(InstanceKey(env: Array(long[..<256]), appid: [], zone: [], hostname: []) == nil)
        #expect(InstanceKey(env: Array(long[..<255]), appid: [], zone: [], hostname: []) != nil)
    }

    @Test(arguments: [0, 1, 255, 256])
    func `a key from places in a buffer is the key from the same fields`(_ length: Int) {
        let hostname = Array(repeating: UInt8(ascii: "h"), count: length)
        let placed = InstanceKey(
            env: ByteRange(start: 3, count: 1), appid: ByteRange(start: 1, count: 2), zone: .empty,
            hostname: ByteRange(start: 4, count: length), in: [0, 1, 2, 3] + hostname)
        #expect(placed == InstanceKey(env: [3], appid: [1, 2], zone: [], hostname: hostname))
    }

    @Test func `every byte of a key counts for its hash`() throws {
        let hostnames = (0..<40).flatMap { length in
            (0...length).map { changed in (0..<length).map { UInt8($0 == changed ? 1 : 0) } }
        }
        let keys = try hostnames.map {
            try #require(InstanceKey(env: [], appid: [], zone: [], hostname: $0))
        }
        let all = keys + keys.map(\.drain)
        #expect(Set(all.map(\.hashValue)).count == all.count)
        let apps = try hostnames.map { try #require(AppKey(env: [], appid: $0)) }
        #expect(Set(apps.map(\.hashValue)).count == apps.count)
    }

    private func table(_ settings: NodeSettings) -> Tombstones {
        Tombstones(lifetime: settings.tombstoneLifetime, settings: settings, hashSeed: 1)
    }

    @Test func `the last records of one app displace none of another app`() throws {
        var tombstones = table(NodeSettings())
        let content = try #require(
            InstanceContent(
                region: [], version: [], addrs: [Array(repeating: 97, count: 50_000)], metadata: [])
        )
        func bury(_ key: InstanceKey) {
            let state = Record.State(content: content, status: .up, registered: 1, upSince: 1)
            let last = Record(key: key, version: 1, kind: .instance(state))
            tombstones.bury(key, version: 1, last: last, at: 0)
        }
        bury(key("h", app: "quiet"))
        for host in 0..<2_000 { bury(key("h\(host)", app: "busy")) }
        #expect(tombstones.count == 2_001 && tombstones.recordBytes <= 32 << 20)
        #expect(tombstones.lastRecord(of: key("h", app: "quiet"), at: 0) != nil)
        #expect(tombstones.lastRecord(of: key("h0", app: "busy"), at: 0) == nil)
        #expect(tombstones.lastRecord(of: key("h1999", app: "busy"), at: 0) != nil)
        tombstones.expire(at: Instant(after: TimeSpan.day))
        #expect(tombstones.recordBytes == 0)
    }

    /// Defect: the entries of one step could not be told apart, so none was ever removed. Each
    /// later deregistration looked through all of them.
    @Test func `deregistrations of one instance in one step leave one entry`() {
        var tombstones = table(NodeSettings())
        for version in 1...10_000 {
            tombstones.bury(key("h1"), version: RecordVersion(Int64(version)), at: 0)
        }
        #expect(tombstones.count == 1)
        #expect(tombstones.keys.count == 1)
    }

    /// Defect: many apps filled the table with one kind, and displaced the other kind.
    @Test(arguments: [true, false])
    func `tombstones of many apps leave half of the table to the other kind`(areLasting: Bool) {
        var settings = NodeSettings()
        settings.tombstonesMax = 100
        var tombstones = table(settings)
        for app in 0..<100 {
            tombstones.bury(key("h", app: "app\(app)"), version: 1, isLasting: areLasting, at: 0)
        }
        let others = (0..<50).map { key("h\($0)") }
        for other in others { tombstones.bury(other, version: 1, isLasting: !areLasting, at: 0) }
        #expect(tombstones.count == 100 && Set(tombstones.keys).isSuperset(of: others))
    }

    @Test(arguments: [TimeSpan.second, 20 * TimeSpan.day])
    func `an app takes a tenth of a full table from the older tombstones of others`(age: TimeSpan) {
        var settings = NodeSettings()
        settings.tombstonesMax = 1_000
        var tombstones = table(settings)
        for number in 0..<1_000 {
            let old = key("h\(number)", app: "app\(number % 500)")
            tombstones.bury(old, version: 1, isLasting: true, at: 0)
        }
        let fresh = (0..<100).map { key("h\($0)") }
        for key in fresh {
            tombstones.bury(key, version: 2, isLasting: true, at: Instant(after: age))
        }
        #expect(Set(tombstones.keys).isSuperset(of: fresh) && tombstones.forgottenUntil == 1)
    }

    @Test(arguments: [true, false])
    func `a load test takes no tombstone from a full table`(isLasting: Bool) {
        var settings = NodeSettings()
        settings.tombstonesMax = 100
        var tombstones = table(settings)
        let others = (0..<100).map { key("h\($0)") }
        for other in others { tombstones.bury(other, version: 1, isLasting: isLasting, at: 0) }
        let loaded = (0..<200).map { key("h", app: "app\($0)", env: "bench-1") }
        for key in loaded { tombstones.bury(key, version: 1, at: 5) }
        #expect(Set(tombstones.keys) == Set(others))
        #expect(!tombstones.mayHaveDropped(of: others[0], heard: 1))
        #expect(tombstones.mayHaveDropped(of: loaded[0], heard: 1))
    }

    @Test func `an app that fills the table displaces no recent tombstone of another`() {
        var settings = NodeSettings()
        settings.tombstonesMax = 100
        var tombstones = table(settings)
        tombstones.bury(key("h", app: "quiet"), version: 1, isLasting: true, at: 0)
        for host in 1...1_000 {
            tombstones.bury(key("h\(host)"), version: 1, isLasting: true, at: Instant(Int64(host)))
        }
        #expect(tombstones.keys.contains(key("h", app: "quiet")))
    }

    @Test func `tombstones that come and go leave nothing to clean up, and the oldest goes first`()
    {
        let seed = Seed("CORE_SEED")
        var random = seed.generator
        var settings = NodeSettings()
        settings.tombstonesMax = 5
        var tombstones = table(settings)
        var expected: [InstanceKey] = []
        for time in 1...2_000 as ClosedRange<Int64> {
            let key = key("h\(Int.random(in: 0..<12, using: &random))")
            expected.removeAll { $0 == key }
            if Bool.random(using: &random) {
                tombstones.forget(key)
            } else {
                tombstones.bury(key, version: RecordVersion(time), at: Instant(time))
                expected = (expected + [key]).suffix(5)
            }
            #expect(Set(tombstones.keys) == Set(expected), "\(seed)")
        }
        tombstones.expire(at: Instant(after: TimeSpan.day))
        #expect(tombstones.count == 0 && tombstones.nextDue == nil, "\(seed)")
    }
}

@Suite struct LogThrottleTests {
    @Test func `each subject has its own lines in a minute`() {
        var throttle = LogThrottle<String>()
        let lines: [(String, Int64)] = [("a", 0), ("b", 30), ("a", 59), ("a", 60), ("b", 60)]
        let admitted = lines.map { throttle.admits($0, at: Instant(after: $1 * TimeSpan.second)) }
        #expect(admitted == [true, true, false, true, false])
        let suppressed = throttle.reset()
        #expect(suppressed == ["a": 1, "b": 1] && throttle.subjectCount == 0)
    }

    @Test func `a thousand subjects get lines in a minute, and others in the next`() {
        var throttle = LogThrottle<Int>()
        let admitted = [0, 1].map { minute in
            (0..<2_000).count {
                throttle.admits($0 + 2_000 * minute, at: Instant(after: minute * TimeSpan.minute))
            }
        }
        #expect(admitted == [1_000, 1_000])
    }

    @Test func `repeats do not use up the lines of a subject`() {
        var throttle = LogThrottle<String>(linesMax: 6, repeatsMax: 2)
        let admitted = [7, 7, 7, nil, nil, nil, 8, 9].map { throttle.admits("a", hash: $0, at: 0) }
        #expect(admitted == [true, true, false, true, true, true, true, false])
    }
}
