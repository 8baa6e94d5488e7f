/// The latest events that a node remembers. They are numbered from 0 in the order in which they
/// happened.
struct EventRing {
    /// Event n is in place n modulo `Event.countMax`. In blocks, so that the first event after a
    /// snapshot copies one block and not all.
    private var blocks: [[Event]] = []
    private static let blockSize = 256
    /// How many events there have been.
    private(set) var total = 0

    mutating func append(_ event: Event) {
        let (block, index) = Self.place(of: total)
        if total >= Event.countMax {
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

    private subscript(number: Int) -> Event {
        let (block, index) = Self.place(of: number)
        return blocks[block][index]
    }

    /// The numbers of the remembered events.
    private var numbers: Range<Int> { max(0, total - Event.countMax)..<total }

    /// The events from number `first` on, as far as they are remembered.
    func events(from first: Int) -> [Event] {
        (min(max(first, numbers.lowerBound), total)..<total).map { self[$0] }
    }

    /// The latest `countMax` events that fit, the latest first.
    func latest(_ countMax: Int, where fits: (Event) -> Bool) -> [Event] {
        var found: [Event] = []
        for number in numbers.reversed() {
            let event = self[number]
            guard fits(event) else { continue }
            found.append(event)
            if found.count == countMax { break }
        }
        return found
    }
}
