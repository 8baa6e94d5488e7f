/// A pass over all positions of a table, spread over several steps.
///
/// A pass that is begun again goes on from where it is, and wraps around. So it reaches every
/// position, however often it is begun.
struct Sweep {
    private var position = 0
    private var count = 0
    private var remaining = 0

    @inline(__always)
    var isRunning: Bool { remaining > 0 }

    /// `count`: the size of the table, which never shrinks.
    mutating func begin(count: Int) {
        if !isRunning { position = 0 }
        (self.count, remaining) = (count, count)
    }

    mutating func next() -> Int? {
        guard isRunning else { return nil }
        defer { (position, remaining) = ((position + 1) % count, remaining - 1) }
        return position
    }
}
