/// An array that grows by pages, so that no append moves more than one page.
///
/// An `Array` copies everything when it doubles. For a million elements that holds up a turn for a
/// tenth of a second, and clients decide how many apps and subscriptions there are.
struct PagedArray<Element>: RandomAccessCollection, MutableCollection {
    private static var shift: Int { 12 }
    static var pageSize: Int { 1 << shift }

    /// All but the last are full.
    private(set) var pages: [[Element]] = []
    private(set) var endIndex = 0

    var startIndex: Int { 0 }

    /// An optional chain on an element keeps these accessors from being inlined, and then copies
    /// the element. On a busy path, give the element a member for it.
    subscript(index: Int) -> Element {
        @inline(__always) _read { yield pages[index >> Self.shift][index & (Self.pageSize - 1)] }
        @inline(__always) _modify { yield &pages[index >> Self.shift][index & (Self.pageSize - 1)] }
    }

    mutating func append(_ element: Element) {
        if endIndex == pages.count * Self.pageSize {
            pages.append([])
            // The first page grows as any array does, so that a small node stays small.
            if endIndex > 0 { pages[pages.count - 1].reserveCapacity(Self.pageSize) }
        }
        pages[pages.count - 1].append(element)
        endIndex += 1
    }
}

extension PagedArray: Sendable where Element: Sendable {}
