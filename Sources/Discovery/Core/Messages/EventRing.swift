/// The latest events that a node remembers. They are numbered from 0 in the order in which the node
/// has learned of them.
struct EventRing {
    /// Event n is in place n modulo `Event.countMax`. In blocks, so that the first event after a
    /// snapshot copies one block and not all.
    private var blocks: [[Event]] = []
    private static let blockSize = 256
    /// How many events there have been.
    private(set) var total = 0
    /// Events up to this time may be missing.
    var forgottenUntil = WallTime.min
    /// The time of the earliest event that the ring has had.
    private(set) var earliest: WallTime?

    mutating func append(_ event: Event) {
        let (block, index) = Self.place(of: total)
        earliest = min(earliest ?? event.time, event.time)
        if total >= Event.countMax {
            // An event from a clock that was ahead must not make all later ones look forgotten.
            forgottenUntil = max(forgottenUntil, min(blocks[block][index].time, event.time))
            blocks[block][index] = event
        } else if index == 0 {
            blocks.append([event])
        } else {
            blocks[block].append(event)
        }
        total += 1
    }

    private static func place(of number: Int) -> (block: Int, index: Int) {
        let place = number % Event.countMax
        return (place / blockSize, place % blockSize)
    }

    subscript(number: Int) -> Event {
        _read {
            let (block, index) = Self.place(of: number)
            yield blocks[block][index]
        }
        _modify {
            let (block, index) = Self.place(of: number)
            yield &blocks[block][index]
        }
    }

    /// The numbers of the remembered events.
    var numbers: Range<Int> { max(0, total - Event.countMax)..<total }

    /// The events from number `first` on, as far as they are remembered.
    func events(from first: Int) -> [Event] {
        (min(max(first, numbers.lowerBound), total)..<total).map { self[$0] }
    }

    /// The latest `countMax` events that fit, the latest first. Their times decide, because the
    /// events of peers may have come late.
    func latest(_ countMax: Int, where fits: (Event) -> Bool) -> [Event] {
        var (found, tooEarly) = ([Int](), WallTime.min)
        func keepLatest() {
            found = Array(found.sorted { self[$0].time > self[$1].time }.prefix(countMax))
        }
        for number in numbers.reversed() where self[number].time > tooEarly && fits(self[number]) {
            found.append(number)
            guard found.count == 2 * countMax else { continue }
            keepLatest()
            tooEarly = found.last.map { self[$0].time } ?? tooEarly
        }
        keepLatest()
        return found.map { self[$0] }
    }
}
