internal import DiscoveryCore

/// Sorts names as people count: web-3 comes before web-11.
struct NaturalOrder: Comparable {
    /// The name, with the length of each number in front of that number.
    private var key: [UInt8] = []

    init(_ name: ArraySlice<UInt8>) {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        key.reserveCapacity(name.count + 8)
        var lengthIndex: Int?
        for byte in name {
            if !digits.contains(byte) {
                lengthIndex = nil
            } else if let lengthIndex {
                if key[lengthIndex] < .max { key[lengthIndex] += 1 }
            } else {
                key += [digits.lowerBound, 1]
                lengthIndex = key.count - 1
            }
            key.append(byte)
        }
    }

    static func < (one: Self, other: Self) -> Bool { one.key.precedes(other.key) }
}
