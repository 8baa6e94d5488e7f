internal import CDiscoveryDashboard

/// Sorts names as people count: web-3 comes before web-11.
struct NaturalOrder: Comparable {
    private let name: [CChar]

    init(_ name: ArraySlice<UInt8>) { self.name = name.map(CChar.init(truncatingIfNeeded:)) + [0] }

    static func < (one: Self, other: Self) -> Bool { unsafe strverscmp(one.name, other.name) < 0 }
}
