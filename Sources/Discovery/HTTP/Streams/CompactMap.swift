/// A dictionary whose first entry needs neither an allocation nor a hash. Most connections have one
/// stream, and most streams one subscription.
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
            }
        }
    }

    @inlinable package mutating func removeValue(forKey key: Key) -> Value? {
        defer { self[key] = nil }
        return self[key]
    }
}
