import DiscoveryCore

extension SplitMix64 {
    /// Makes an independent stream of random numbers for one part of the world. What one part draws
    /// does not change what another part draws. So a seed without one kind of fault stays the same
    /// otherwise.
    init(seed: UInt64, stream: UInt64) {
        var first = SplitMix64(seed: seed)
        self.init(seed: first.next() ^ (stream &* 0xD134_2543_DE82_EF95))
    }

    mutating func chance(_ permille: Int) -> Bool {
        permille > 0 && Int(next() % 1_000) < permille
    }

    mutating func number(_ range: ClosedRange<Int>) -> Int {
        range.lowerBound + Int(next() % UInt64(range.upperBound - range.lowerBound + 1))
    }

    mutating func time(_ range: ClosedRange<TimeSpan>) -> TimeSpan {
        let width = UInt64((range.upperBound - range.lowerBound).nanoseconds + 1)
        return range.lowerBound + TimeSpan(nanoseconds: Int64(next() % width))
    }
}
