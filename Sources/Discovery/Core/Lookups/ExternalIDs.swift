/// Finds instances by the IDs of a foreign protocol, which name neither app nor host, and may
/// repeat from host to host. They are in the metadata, so every node builds the same index.
package struct ExternalIDs {
    /// The IDs of the instance, one in a line.
    package static let idsKey = "discovery.ids"
    /// The hosts that mean this instance by its IDs, one in a line, the most likely first.
    package static let hostsKey = "discovery.hosts"
    static let hostsMax = 2
    private static let idsMax = 1 + Declarations.checksMax
    private static let removalsMax = 32_768

    private let hash: ByteHash
    /// By the hash of an env and an ID, with a host or without. Never walked.
    private var table: [UInt64: [UInt32]] = [:]
    /// When a name lost an instance, wall nanoseconds. The older half is dropped at once.
    private var removals: (newer: [UInt64: Int64], older: [UInt64: Int64]) = ([:], [:])
    private var entryCount = 0

    init(hashSeed: UInt64) { hash = ByteHash(seed: hashSeed) }

    var byteCount: Int { entryCount * 100 }

    func subject(env: Span<UInt8>, id: Span<UInt8>) -> UInt64 {
        ByteHash.join(hash.wide(env), hash.wide(id))
    }

    func name(_ subject: UInt64, host: Span<UInt8>, rank: Int) -> UInt64 {
        ByteHash.join(ByteHash.join(subject, UInt64(rank)), hash.wide(host))
    }

    func slots(of name: UInt64) -> [UInt32] { table[name] ?? [] }

    func removal(of name: UInt64) -> Int64 { removals.newer[name] ?? removals.older[name] ?? .min }

    /// `old` is nil for a new instance, and `new` for one that goes.
    mutating func update(
        _ slot: UInt32, _ key: InstanceKey, from old: InstanceContent?, to new: InstanceContent?,
        at wall: Int64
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
            removals.newer[name] = wall
        }
        entryCount += after.count - before.count
    }

    private func names(of key: InstanceKey, _ content: InstanceContent?) -> [(
        subject: UInt64, name: UInt64
    )] {
        guard let content, let ids = content.value(for: Self.idsKey) else { return [] }
        func lines(_ text: ArraySlice<UInt8>, _ countMax: Int) -> ArraySlice<ArraySlice<UInt8>> {
            text.split(separator: UInt8(ascii: "\n"), maxSplits: countMax).prefix(countMax)
        }
        let hosts = lines(content.value(for: Self.hostsKey) ?? [], Self.hostsMax)
        var names: [(subject: UInt64, name: UInt64)] = []
        for id in lines(ids, Self.idsMax) {
            let subject = subject(env: key.packed.span.extracting(key.env.range), id: id.span)
            if names.contains(where: { $0.subject == subject }) { continue }
            names.append((subject, subject))
            for (rank, host) in hosts.enumerated() {
                names.append((subject, name(subject, host: host.span, rank: rank)))
            }
        }
        return names
    }
}
