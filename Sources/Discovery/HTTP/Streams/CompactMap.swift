/// A dictionary whose first entry needs neither an allocation nor a hash. Most connections have one
/// stream, and most streams one subscription. The table shrinks with its entries, because the
/// memory budget counts only those.
@usableFromInline
package struct CompactMap<Key: Hashable, Value> {
    @usableFromInline package typealias Entry = (key: Key, value: Value)

    /// No key is in both.
    @usableFromInline var inline: Entry?
    @usableFromInline var others: [Key: Value] = [:]

    @inlinable package init() {}

    @inlinable package var isEmpty: Bool { inline == nil && others.isEmpty }
    @inlinable package var count: Int { others.count + (inline == nil ? 0 : 1) }
    /// Any one entry.
    @inlinable package var first: Entry? { inline ?? others.first }
    /// In no particular order.
    @inlinable package var entries: [Entry] { (inline.map { [$0] } ?? []) + others }

    @inlinable package subscript(key: Key) -> Value? {
        get {
            if let inline, inline.key == key { return inline.value }
            return others.isEmpty ? nil : others[key]
        }
        set {
            if isEmpty || inline?.key == key {
                inline = newValue.map { (key, $0) }
            } else {
                others[key] = newValue
                if 4 * others.count < others.capacity {
                    others = Dictionary(uniqueKeysWithValues: others.map { ($0.key, $0.value) })
                }
            }
        }
    }

    /// The map's own copy of an equal key, whose memory the caller can share.
    @inlinable package func storedKey(_ key: Key) -> Key? {
        if let inline, inline.key == key { return inline.key }
        return others.index(forKey: key).map { others[$0].key }
    }

    @inlinable package mutating func removeValue(forKey key: Key) -> Value? {
        defer { self[key] = nil }
        return self[key]
    }
}
