/// A set of small numbers that can be walked in ascending order, also while it changes.
struct BitSet {
    private var words: [UInt64] = []
    private(set) var count = 0

    @inline(__always)
    var isEmpty: Bool { count == 0 }

    subscript(number: Int) -> Bool {
        get { number / 64 < words.count && words[number / 64] & 1 << (number % 64) != 0 }
        set {
            if self[number] == newValue { return }
            while words.count <= number / 64 { words.append(0) }
            words[number / 64] ^= 1 << (number % 64)
            count += newValue ? 1 : -1
        }
    }

    /// The least member that is not below `start`.
    func first(from start: Int = 0) -> Int? {
        var mask = UInt64.max << (start % 64)
        for index in words.indices.dropFirst(start / 64) {
            let word = words[index] & exchange(&mask, with: .max)
            if word != 0 { return index * 64 + word.trailingZeroBitCount }
        }
        return nil
    }

    mutating func popFirst() -> Int? {
        guard let number = first() else { return nil }
        self[number] = false
        return number
    }

    mutating func formUnion(_ other: BitSet) {
        while words.count < other.words.count { words.append(0) }
        for (index, word) in other.words.enumerated() {
            count += (word & ~words[index]).nonzeroBitCount
            words[index] |= word
        }
    }
}
