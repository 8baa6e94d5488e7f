/// Lets the streams of a loop share the memory of equal values. A full pool starts anew, so it
/// keeps little that no stream uses.
struct InternPool<Value: Hashable> {
    static var bytesMax: Int { 256 * 1_024 }
    /// An allocation, and its place in the table.
    private static var entryBytes: Int { 64 }

    private var values: Set<Value> = []
    private var bytes = 0

    mutating func shared(_ value: Value, byteCount: Int) -> Value {
        if let index = values.firstIndex(of: value) { return values[index] }
        let cost = byteCount + Self.entryBytes
        if cost > Self.bytesMax { return value }
        if bytes + cost > Self.bytesMax { (values, bytes) = ([], 0) }
        values.insert(value)
        bytes += cost
        return value
    }
}
