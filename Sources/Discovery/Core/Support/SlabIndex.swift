/// A position in an array whose places are used again. Each such array has its own type of index.
protocol SlabIndex: Hashable, Sendable {
    var index: UInt32 { get }
}

/// The place of an instance in the registry. Other parts keep their state of it at the same place.
struct Slot: SlabIndex, Comparable {
    let index: UInt32

    init(_ index: UInt32) { self.index = index }

    static func < (one: Slot, other: Slot) -> Bool { one.index < other.index }
}

struct AppIndex: SlabIndex {
    let index: UInt32

    init(_ index: UInt32) { self.index = index }
}

struct CatalogIndex: SlabIndex {
    let index: UInt32

    init(_ index: UInt32) { self.index = index }
}

struct WaiterIndex: SlabIndex {
    let index: UInt32

    init(_ index: UInt32) { self.index = index }
}

extension Int {
    @inline(__always)
    init(_ position: some SlabIndex) { self.init(position.index) }
}
