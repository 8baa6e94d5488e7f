internal import DiscoveryCore
internal import DiscoveryHTTP

/// The items of a long response as bytes, sorted by key.
///
/// Neighbours form blocks, and responses refer to the bytes of each block. A block keeps its
/// compressed form and its digest, so a changed item costs its own encoding and one block's
/// compression. Where the blocks end shows neither in the bytes nor in the digest.
package struct EncodedList<Key: Comparable & Sendable>: Sendable {
    /// Decides where separators go, so that lists can be nested.
    package enum Role: Sendable {
        case item
        /// No separator follows.
        case opening
        /// No separator precedes.
        case closing
    }

    private struct Item {
        let key: Key
        let role: Role
        /// A part of its block's bytes, once that is sealed.
        var bytes: ArraySlice<UInt8>
    }

    private struct Block {
        /// Never empty.
        var items: [Item]
        var byteCount: Int
        /// Nil if an item has changed since.
        var sealed: (body: SharedBody, isSeparated: Bool)?
        /// The digest of the items; valid only while the block is sealed.
        var digest = ListDigest()

        init(_ items: [Item]) {
            self.items = items
            byteCount = items.reduce(0) { $0 + $1.bytes.count }
        }

        /// Above 1 the block is split.
        var load: Double {
            max(
                Double(byteCount) / Double(EncodedList.blockBytesMax),
                Double(items.count) / Double(EncodedList.blockItemsMax))
        }
    }

    /// Compressing so much takes about a millisecond.
    package static var blockBytesMax: Int { 128 * 1024 }
    private static var blockItemsMax: Int { 512 }
    /// The bytes of new items are in no budget until their blocks are sealed.
    private static var unsealedBytesMax: Int { 1 << 20 }

    private let separator: [UInt8]
    private var blocks: [Block] = []
    private var unsealedBytes = 0
    package private(set) var count = 0

    package init(separator: [UInt8] = [UInt8(ascii: ",")]) { self.separator = separator }

    /// Roughly the memory besides the bytes, which are charged with their blocks.
    package var byteCount: Int { count * MemoryLayout<Item>.stride * 3 / 2 }

    package var encodedBytes: Int { blocks.reduce(0) { $0 + $1.byteCount } }

    package var keys: some Sequence<Key> { blocks.lazy.flatMap { $0.items.lazy.map(\.key) } }

    // MARK: Changing

    /// Adds or replaces an item. Without bytes, removes it.
    package mutating func set(
        _ key: Key, to bytes: [UInt8], as role: Role = .item, in memory: ListMemory
    ) throws(MemoryShortage) {
        if bytes.isEmpty { return remove(key) }
        memory.noteEncoding()
        let item = Item(key: key, role: role, bytes: bytes[...])
        if blocks.isEmpty {
            (blocks, count) = ([Block([item])], 1)
            return
        }
        let (block, index, isThere) = position(of: key)
        if isThere {
            let old = blocks[block].items[index]
            if old.role == role, old.bytes == item.bytes { return }
            blocks[block].items[index] = item
            changed(block, by: bytes.count - old.bytes.count)
        } else {
            blocks[block].items.insert(item, at: index)
            count += 1
            changed(block, by: bytes.count)
        }
        unsealedBytes += bytes.count
        if unsealedBytes > Self.unsealedBytesMax { try seal(in: memory) }
    }

    package mutating func remove(_ key: Key) {
        if blocks.isEmpty { return }
        let (block, index, isThere) = position(of: key)
        guard isThere else { return }
        count -= 1
        changed(block, by: -blocks[block].items.remove(at: index).bytes.count)
    }

    /// Splits a large block, and joins a small one with a neighbour.
    private mutating func changed(_ index: Int, by byteCount: Int) {
        blocks[index].byteCount += byteCount
        blocks[index].sealed = nil
        let load = blocks[index].load
        if blocks[index].items.isEmpty {
            blocks.remove(at: index)
        } else if load > 1, blocks[index].items.count > 1 {
            let items = blocks[index].items
            let halves = [items[..<(items.count / 2)], items[(items.count / 2)...]]
            blocks.replaceSubrange(index...index, with: halves.map { Block(Array($0)) })
        } else if load < 0.25, byteCount < 0, blocks.count > 1 {
            let first = max(0, index - 1)
            guard blocks[first].load + blocks[first + 1].load <= 1 else { return }
            blocks[first] = Block(blocks[first].items + blocks[first + 1].items)
            blocks.remove(at: first + 1)
        }
    }

    /// Where the item with this key is, or where it belongs.
    private func position(of key: Key) -> (block: Int, index: Int, isThere: Bool) {
        let last = blocks.count - 1
        // A new list is filled in order.
        if let end = blocks[last].items.last, end.key < key {
            return (last, blocks[last].items.count, false)
        }
        let block = Self.search(1..<blocks.count) { key < blocks[$0].items[0].key } - 1
        let items = blocks[block].items
        let index = Self.search(items.indices) { !(items[$0].key < key) }
        return (block, index, index < items.count && items[index].key == key)
    }

    /// Finds the first index that matches by a binary search; the end of the range if none does.
    private static func search(_ range: Range<Int>, matches: (Int) -> Bool) -> Int {
        var (low, high) = (range.lowerBound, range.upperBound)
        while low < high {
            let middle = (low + high) / 2
            if matches(middle) { high = middle } else { low = middle + 1 }
        }
        return low
    }

    // MARK: Reading

    /// Appends all items by reference. Returns a hash of the items in their order.
    @discardableResult
    package mutating func append(to body: inout ResponseBody) throws(MemoryShortage) -> UInt64 {
        try seal(for: &body)
        body.append(shared: blocks.compactMap { $0.sealed?.body })
        return blocks.reduce(into: ListDigest()) { $0.append($1.digest) }.value
    }

    /// The list with what `part` leaves of each item. It shares the blocks that stay whole.
    package mutating func selecting(
        for body: inout ResponseBody, _ part: (ArraySlice<UInt8>) -> ArraySlice<UInt8>
    ) throws(MemoryShortage) -> Self {
        try seal(for: &body)
        var list = Self(separator: separator)
        for whole in blocks {
            var items: [Item] = []
            for item in whole.items {
                let bytes = part(item.bytes)
                if !bytes.isEmpty {
                    items.append(Item(key: item.key, role: item.role, bytes: bytes))
                }
            }
            let rest = Block(items)
            list.count += items.count
            if rest.byteCount == whole.byteCount {
                list.blocks.append(whole)
            } else if let last = list.blocks.last, last.sealed == nil, last.load + rest.load <= 1 {
                list.blocks[list.blocks.count - 1] = Block(last.items + items)
            } else if !items.isEmpty {
                list.blocks.append(rest)
            }
        }
        return list
    }

    private mutating func seal(for body: inout ResponseBody) throws(MemoryShortage) {
        try seal(in: body.listMemory)
        body.listedBytes = max(body.listedBytes, encodedBytes)
    }

    mutating func seal(in memory: ListMemory) throws(MemoryShortage) {
        var previous = Role.opening
        for index in blocks.indices {
            let isSeparated = previous != .opening && blocks[index].items[0].role != .closing
            if blocks[index].sealed?.isSeparated != isSeparated {
                try Self.seal(&blocks[index], isSeparated, by: separator, in: memory)
            }
            previous = blocks[index].items[blocks[index].items.count - 1].role
        }
        unsealedBytes = 0
    }

    /// `isSeparated`: whether the block begins with a separator.
    private static func seal(
        _ block: inout Block, _ isSeparated: Bool, by separator: [UInt8], in memory: ListMemory
    ) throws(MemoryShortage) {
        var (bytes, starts) = ([UInt8](), [Int]())
        bytes.reserveCapacity(block.byteCount + block.items.count * separator.count)
        var previous = isSeparated ? Role.item : .opening
        for item in block.items {
            if previous != .opening, item.role != .closing { bytes += separator }
            starts.append(bytes.count)
            bytes += item.bytes
            previous = item.role
        }
        let body = try memory.share(bytes)
        let shared = body.bytes
        block.digest = ListDigest()
        for (index, start) in starts.enumerated() {
            block.items[index].bytes = shared[start..<start + block.items[index].bytes.count]
            block.digest.append(block.items[index].bytes)
        }
        block.sealed = (body, isSeparated)
    }
}

/// A polynomial hash of a list, which follows from the hashes of its parts.
private struct ListDigest {
    private(set) var value: UInt64 = 0
    /// The base to the power of the number of items.
    private var scale: UInt64 = 1

    mutating func append(_ item: ArraySlice<UInt8>) {
        append(ListDigest(value: ByteHash.common.wide(item.span), scale: 0x9E37_79B9_7F4A_7C15))
    }

    mutating func append(_ rest: ListDigest) {
        (value, scale) = (value &* rest.scale &+ rest.value, scale &* rest.scale)
    }
}
