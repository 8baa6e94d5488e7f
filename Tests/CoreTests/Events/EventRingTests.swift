import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct EventRingTests {
    private func add(_ count: Int, to ring: inout EventRing, key: (Int) -> InstanceKey) {
        for number in ring.total..<ring.total + count {
            let time = Int64(number)
            ring.append(
                Event(
                    kind: .changed, key: key(number), version: RecordVersion(time),
                    time: WallTime(time)))
        }
    }

    @Test func `an app's churn drops only its own events, and a peer pages over the holes`() {
        var ring = EventRing()
        add(10, to: &ring) { _ in key("h", app: "quiet") }
        add(2 * Event.countMax, to: &ring) { _ in key("h", app: "noisy") }
        #expect(ring.forgottenUntil(of: appKey("quiet")) == .min)
        #expect(ring.forgottenUntil(of: appKey("noisy")) == 50_019)
        let sync = EventSync(run: 1, at: 0)
        var pages = [sync.page(after: [], of: ring)]
        while let last = pages.last, last.hasMore {
            pages.append(sync.page(after: [last.end], of: ring))
        }
        let versions = pages.flatMap(\.events).map(\.version.rawValue)
        let isComplete = versions == Array(0..<10) + Array(50_020..<100_010)
        #expect(isComplete)
        #expect(pages.map(\.hasGap).firstIndex(of: false) == 1)
    }

    @Test func `a load test displaces nothing from a full ring, and is no gap for others`() {
        var ring = EventRing()
        add(Event.countMax, to: &ring) { key("h", app: "app\($0 % 100)") }
        add(100, to: &ring) { _ in key("h", env: "bench-1") }
        #expect(ring.events(from: 0).count == Event.countMax)
        #expect(ring.events(from: Event.countMax).isEmpty && ring.forgottenUntil(of: nil) == .min)
        #expect(ring.forgottenUntil(of: appKey("a.b", env: "bench-1")) == 50_099)
    }

    @Test func `a peer's old event is taken although another app has lost later ones`() {
        var ring = EventRing()
        add(Event.countMax + 10, to: &ring) { _ in key("h", app: "noisy") }
        var index = EventIndex(ring)
        let areTaken = ["quiet", "noisy"].map {
            let event = Event(kind: .drained, key: key("h", app: $0), version: 1, time: 1)
            return index.add(event, from: 7, to: &ring)
        }
        #expect(areTaken == [true, false])
    }
}
