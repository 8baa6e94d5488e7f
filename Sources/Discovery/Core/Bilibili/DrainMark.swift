/// The metadata entry of a drained instance whose own status is up: `VERSION BEGIN LENGTH`.
///
/// bilibili nodes know no drains, and hold such an instance with status 2. When they give it back,
/// the mark says that this status is not the client's, and how long the drain lasts. So a node that
/// has lost its drains neither takes the instance back early nor keeps it out for good. A
/// client's own status 2 that is set there during the drain looks the same, and may end with it.
package struct DrainMark: Equatable {
    package static let key = "discovery.drain"

    /// The version of the instance. An update at a bilibili node makes another one, and keeps the
    /// mark.
    let version: RecordVersion
    /// The version of the drain, which is the wall time of its beginning.
    let begin: RecordVersion
    let length: TimeSpan

    /// The terms in the mark of an evacuated instance: a drain that ended long ago. So the mark
    /// restores the status, and no drain.
    static let evacuationTerms = (version: RecordVersion(1), length: TimeSpan.nanosecond)

    var entry: InstanceContent.Entry {
        .init(
            key: Array(Self.key.utf8),
            value: Array("\(version) \(begin) \(length.nanoseconds)".utf8))
    }
}

extension InstanceContent {
    /// Nil without a mark, or with a malformed one.
    var drainMark: DrainMark? {
        guard hasReservedKey,
            let entry = unpacked.metadata.first(where: { $0.key.elementsEqual(DrainMark.key.utf8) })
        else { return nil }
        let numbers = entry.value.split(separator: 0x20).compactMap {
            Int64(String(decoding: $0, as: UTF8.self))
        }
        guard numbers.count == 3, numbers.allSatisfy({ $0 > 0 }) else { return nil }
        return DrainMark(
            version: RecordVersion(numbers[0]), begin: RecordVersion(numbers[1]),
            length: TimeSpan(nanoseconds: numbers[2]))
    }
}
