internal import DiscoveryCore

/// The times at which the requests of an open loop are due, whatever the nodes do.
struct Pace {
    let start = LoadClient.now
    private(set) var takenCount = 0
    private let count: Int
    private let period: TimeSpan

    init(_ count: Int, every period: TimeSpan) { (self.count, self.period) = (count, period) }

    var due: Instant {
        if count == 0 { return start + 2 * TimeSpan.day }
        let part = Double(period.nanoseconds) * Double(takenCount) / Double(count)
        return start + TimeSpan(nanoseconds: Int64(part))
    }

    /// The next request, if it is due before `time`.
    mutating func take(before time: Instant) -> (number: Int, due: Instant)? {
        guard due < time else { return nil }
        defer { takenCount += 1 }
        return (takenCount, due)
    }
}
