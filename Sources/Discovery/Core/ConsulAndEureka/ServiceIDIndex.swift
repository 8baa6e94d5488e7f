/// Finds instances by their `ExternalIDs`. Those are in the metadata, so every node builds the same
/// index.
struct ServiceIDIndex {
    private static let removalsMax = 32_768

    private let hash: ByteHash
    /// By the hash of an env and an ID, with a host or without. Never walked.
    private var table: [UInt64: [Slot]] = [:]
    /// When a name lost an instance. The older half is dropped at once.
    private var removals: (newer: [UInt64: WallTime], older: [UInt64: WallTime]) = ([:], [:])
    private var entryCount = 0

    init(hashSeed: UInt64) { hash = ByteHash(seed: hashSeed) }

    var byteCount: Int { entryCount * 100 }

    func subject(env: Span<UInt8>, id: Span<UInt8>) -> UInt64 {
        ByteHash.join(hash.wide(env), hash.wide(id))
    }

    func name(_ subject: UInt64, host: Span<UInt8>, rank: Int) -> UInt64 {
        ByteHash.join(ByteHash.join(subject, UInt64(rank)), hash.wide(host))
    }

    func slots(of name: UInt64) -> [Slot] { table[name] ?? [] }

    /// Whether an instance has the name, or has had it.
    func hasKnown(_ name: UInt64) -> Bool { table[name] != nil || removal(name) != .min }

    /// When the name of a host last lost an instance of this key's app.
    func removal(of name: UInt64, in key: InstanceKey) -> WallTime { removal(join(name, key)) }

    private func removal(_ entry: UInt64) -> WallTime {
        removals.newer[entry] ?? removals.older[entry] ?? .min
    }

    private func join(_ name: UInt64, _ key: InstanceKey) -> UInt64 {
        ByteHash.join(name, hash.wide(key.packed.span.extracting(key.application.range)))
    }

    /// `old` is nil for a new instance, and `new` for one that goes.
    mutating func update(
        _ slot: Slot, _ key: InstanceKey, from old: InstanceContent?, to new: InstanceContent?,
        at wall: WallTime
    ) {
        let (before, after) = (names(of: key, old), names(of: key, new))
        for (subject, name) in after where !before.contains(where: { $0 == (subject, name) }) {
            table[name, default: []].append(slot)
        }
        for (subject, name) in before where !after.contains(where: { $0 == (subject, name) }) {
            table[name]?.removeAll { $0 == slot }
            if table[name]?.isEmpty == true { table[name] = nil }
            // An instance that keeps the ID has only registered through another proxy.
            if after.contains(where: { $0.subject == subject }) { continue }
            if removals.newer.count == Self.removalsMax { removals = ([:], removals.newer) }
            removals.newer[name == subject ? name : join(name, key)] = wall
        }
        entryCount += after.count - before.count
    }

    private func names(of key: InstanceKey, _ content: InstanceContent?) -> [(
        subject: UInt64, name: UInt64
    )] {
        guard let content, let ids = ExternalIDs(content) else { return [] }
        var names: [(subject: UInt64, name: UInt64)] = []
        for id in ids.ids {
            let subject = subject(env: key.packed.span.extracting(key.env.range), id: id.span)
            if names.contains(where: { $0.subject == subject }) { continue }
            names.append((subject, subject))
            for (rank, host) in ids.hosts.enumerated() {
                names.append((subject, name(subject, host: host.span, rank: rank)))
            }
        }
        return names
    }
}
