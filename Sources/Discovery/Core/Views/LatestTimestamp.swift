/// Makes the `latest_timestamp` of an application, by which a client says which list it has.
///
/// The timestamp names a content. Its lowest 20 bits are a hash of what consumers see, so nodes
/// that hold the same show the same hash without telling each other. The upper bits are a time in
/// units of 2^20 ns, about a millisecond. Each change sets this time to that of its write, or to
/// one more than before if that is later. So on one node a later content has a greater timestamp.
/// Clients only send the value back, and need it to be above zero.
package struct LatestTimestamp {
    private static let hashBits: Int64 = 20
    private static let hashMask: Int64 = 1 << hashBits - 1
    private static let lastChangeMax = Int64.max >> hashBits

    private var lastChange: Int64 = 0

    static func later(_ one: LatestTimestamp, _ other: LatestTimestamp) -> LatestTimestamp {
        one.lastChange < other.lastChange ? other : one
    }

    /// `version`: that of the write that changed the application; nil if no write did.
    mutating func change(version: RecordVersion?) {
        let written = (version?.rawValue ?? 0) >> LatestTimestamp.hashBits
        lastChange = min(max(lastChange + 1, written), LatestTimestamp.lastChangeMax)
    }

    /// Changes that a wrong clock has dated into the future count as made now.
    mutating func clamp(to wall: WallTime) {
        lastChange = min(lastChange, max(0, wall.nanoseconds) >> LatestTimestamp.hashBits)
    }

    /// The timestamp that goes with a content, which is given as a hash.
    func value(for content: UInt64) -> Int64 {
        let hash = Int64(ByteHash.mix(content) & UInt64(LatestTimestamp.hashMask))
        // Never 0, which a client sends that has no list yet.
        return lastChange << LatestTimestamp.hashBits | max(1, hash)
    }

    /// Whether two timestamps name different contents. Two contents share a hash once in a million
    /// times: then a waiting client learns of the change at its deadline.
    package static func differ(_ one: Int64, _ other: Int64) -> Bool {
        (one ^ other) & hashMask != 0
    }

    /// What a double keeps of a timestamp: 53 bits, with a tie rounded to the even number.
    package static func rounded(_ latest: Int64) -> UInt64 {
        let bits = UInt64(bitPattern: latest)
        let dropped = 11 - bits.leadingZeroBitCount
        guard dropped > 0 else { return bits }
        let carry = (1 << (dropped - 1)) - 1 + (bits >> dropped) & 1
        return ((bits &+ carry) >> dropped) << dropped
    }

    /// Whether the timestamp names a list that is not empty.
    static func hasContent(_ latest: Int64) -> Bool {
        differ(latest, LatestTimestamp().value(for: 0))
    }

    /// Compares the times alone, which are the same under every filter.
    package static func isEarlier(_ one: Int64, than other: Int64) -> Bool {
        one >> hashBits < other >> hashBits
    }

    /// A timestamp for a client's list of which only the time is known, and that it is not the list
    /// of `present`. The time is moved as far as needed to lie before or behind that one.
    package static func standIn(at wall: WallTime, isOlder: Bool, than present: Int64) -> Int64 {
        let (time, own) = (wall.nanoseconds >> hashBits, present >> hashBits)
        let moved = isOlder ? min(time, own - 1) : min(max(time, own + 1), lastChangeMax)
        return moved < 0 ? 0 : moved << hashBits | (present & hashMask == 1 ? 2 : 1)
    }

    /// A timestamp of the same time to which the list of `known` is news. No hash is 0, so the
    /// subtraction leaves the time alone.
    package static func justBefore(_ known: Int64) -> Int64 { max(1, known) - 1 }

    /// Whether a client whose list has the timestamp `known` is answered at once with the present
    /// list. If `present` is smaller, the client may have a newer list from another node. Then it
    /// waits for the next change on this node, or for its deadline.
    static func isNews(_ present: Int64, to known: Int64) -> Bool {
        differ(present, known) && present > known
    }
}
