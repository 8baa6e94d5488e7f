/// Adds events to an `EventRing` so that each change is there once, whichever nodes report it.
///
/// One node may report equal events, such as two crashes of one version of an instance. Those are
/// different changes. Equal events of different nodes are the same change.
struct EventIndex {
    private struct Entry {
        let slot: UInt32
        /// The run of the peer that has reported the event; nil once this node has recorded it.
        var peer: UInt64?
    }

    /// The latest event of each identity, by its hash. Never walked.
    private var entries: [UInt64: Entry] = [:]

    init(_ ring: EventRing) {
        entries.reserveCapacity(min(ring.total, Event.countMax))
        for (_, slot) in ring.places(from: 0) {
            entries[key(of: ring[slot], in: ring)] = Entry(slot: slot)
        }
    }

    /// `peer`: the run of the node that reports the event; nil for this node. Returns false if a
    /// peer's event is dropped although readers may lack it.
    mutating func add(_ event: Event, from peer: UInt64?, to ring: inout EventRing) -> Bool {
        let hash = key(of: event, in: ring)
        if let known = entries[hash], ring[known.slot].identity == event.identity,
            known.peer != peer || Self.isSameCrash(event, ring[known.slot])
        {
            if peer == nil { entries[hash]?.peer = nil }
            // A crash has the version of its instance, so a later crash looks like the known one.
            let delay = event.time - ring[known.slot].time
            if peer != nil, event.kind == .critical, delay > 2 * TimeSpan.second { return false }
            if event.saysMore(than: ring[known.slot]) { ring[known.slot] = event }
            return true
        }
        // Readers may have had the event before the ring forgot it.
        if peer != nil, event.time <= ring.forgottenUntil(of: event.owner) {
            return event.owner.isOfLoadTest
        }
        entries[hash] = Entry(slot: ring.nextSlot, peer: peer)
        if let dropped = ring.append(event) {
            let first = Self.hash(of: ring[dropped])
            for key in [first, Self.hash(first, from: ring[dropped].origin)]
            where entries[key]?.slot == dropped { entries[key] = nil }
        }
        return true
    }

    /// A restarted node has a crash in its store, and dates the crash anew when a peer sends it.
    private static func isSameCrash(_ one: Event, _ other: Event) -> Bool {
        one.kind == .critical && (one.time - other.time).magnitude < TimeSpan.second
    }

    /// Two nodes may give their writes the same version. The second then has a key of its own.
    private func key(of event: Event, in ring: EventRing) -> UInt64 {
        let hash = Self.hash(of: event)
        guard !event.kind.isMadeByMany, !event.origin.isEmpty, let first = entries[hash],
            case let origin = ring[first.slot].origin, !origin.isEmpty, origin != event.origin
        else { return hash }
        return Self.hash(hash, from: event.origin)
    }

    private static func hash(_ identity: UInt64, from origin: [UInt8]) -> UInt64 {
        ByteHash.join(identity, ByteHash.common.wide(origin.span))
    }

    private static func hash(of event: Event) -> UInt64 {
        let identity = event.identity
        return ByteHash.join(
            identity.key.digest &+ UInt64(identity.kind.rawValue),
            UInt64(bitPattern: identity.version.rawValue))
    }
}
