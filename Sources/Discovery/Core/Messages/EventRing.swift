/// The events that a node remembers. They are numbered from 0 in the order in which the node has
/// learned of them. An `EventQuota` chooses which to drop, so the numbers have holes.
struct EventRing {
    /// By slot. In blocks, so that the first event after a snapshot copies one block and not all.
    private var blocks: [[Event]] = []
    private static let blockSize = 256
    private var quota = EventQuota(countMax: Event.countMax)
    /// Sorted by number. Dropped events stay until they are half of the list.
    private var order: [EventQuota.Place] = []
    /// How many events there have been.
    private(set) var total = 0
    /// Events of any app up to this time may never have reached the ring.
    var missedUntil = WallTime.min
    /// The highest number and the latest time of the dropped events, apart from those of load
    /// tests. A reader of all apps is not told of a gap because a load test runs.
    private(set) var lastDropped = (number: -1, time: WallTime.min)
    /// The time of the earliest event that the ring has had.
    private(set) var earliest: WallTime?

    var nextSlot: UInt32 { quota.nextSlot }

    /// Returns the slot of the event that was dropped, which is readable until the next append.
    @discardableResult
    mutating func append(_ event: Event) -> UInt32? {
        earliest = min(earliest ?? event.time, event.time)
        if total > Event.countMax {
            self[nextSlot] = event
        } else if total.isMultiple(of: Self.blockSize) {
            blocks.append([event])
        } else {
            blocks[blocks.count - 1].append(event)
        }
        if order.count == 2 * Event.countMax { order = Array(places(from: 0)) }
        order.append((total, nextSlot))
        var time = WallTime.min
        let dropped = quota.add(event, number: total) { [blocks] slot in
            // An event from a clock that was ahead must not make all later ones look forgotten.
            time = min(
                blocks[Int(slot) / Self.blockSize][Int(slot) % Self.blockSize].time, event.time)
            return time
        }
        total += 1
        if let dropped, !self[dropped.slot].owner.isOfLoadTest {
            lastDropped = (max(lastDropped.number, dropped.number), max(lastDropped.time, time))
        }
        return dropped?.slot
    }

    subscript(slot: UInt32) -> Event {
        _read { yield blocks[Int(slot) / Self.blockSize][Int(slot) % Self.blockSize] }
        _modify { yield &blocks[Int(slot) / Self.blockSize][Int(slot) % Self.blockSize] }
    }

    /// Events of this app up to this time may be missing. Nil stands for all apps.
    func forgottenUntil(of app: AppKey?) -> WallTime {
        max(
            missedUntil, app.map { WallTime(quota.shares.droppedUntil(of: $0)) } ?? lastDropped.time
        )
    }

    /// The remembered events from number `first` on.
    func places(from first: Int) -> some Collection<EventQuota.Place> {
        var (low, high) = (0, order.count)
        while case let middle = (low + high) / 2, low < high {
            if order[middle].number < first { low = middle + 1 } else { high = middle }
        }
        return order[low...].lazy.filter { [quota] in quota.holds($0) }
    }

    func events(from first: Int) -> [Event] { places(from: first).map { self[$0.slot] } }

    /// The latest `countMax` events that fit, the latest first. Their times decide, because the
    /// events of peers may have come late.
    func latest(_ countMax: Int, where fits: (borrowing Event) -> Bool) -> [Event] {
        var (found, tooEarly) = ([UInt32](), WallTime.min)
        func keepLatest() {
            found = Array(found.sorted { self[$0].time > self[$1].time }.prefix(countMax))
        }
        // Not `places`: a reversed lazy filter seeks its start again at each step.
        for (number, slot) in order.reversed()
        where quota.holds((number, slot)) && self[slot].time > tooEarly && fits(self[slot]) {
            found.append(slot)
            guard found.count == 2 * countMax else { continue }
            keepLatest()
            tooEarly = found.last.map { self[$0].time } ?? tooEarly
        }
        keepLatest()
        return found.map { self[$0] }
    }
}
