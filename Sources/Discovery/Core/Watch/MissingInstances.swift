/// The instances that a node knows it lacks, by app.
///
/// A store names each instance that it has left out, so the app is whole again when the last one
/// has registered. Any other sign does not say how many instances are missing.
struct MissingInstances {
    /// Clients choose the names.
    private static let namesMax = 100_000
    /// Stands for instances of unknown names, which never arrive.
    private static let unnamed: UInt64 = 0

    /// The digests of the instances' keys. The entry of an app that is whole again stays, so that a
    /// late sign changes nothing. Never walked.
    private var digests: [UInt64: Set<UInt64>] = [:]
    private var incompleteCount = 0

    @inline(__always)
    var isEmpty: Bool { incompleteCount == 0 }

    /// Clients of Eureka and DNS spell an app in another case than its providers.
    static func name(of app: AppKey) -> UInt64 { ByteHash.common.wide(app.packed.lowercased.span) }

    /// `name`: that of an app, or the subject of an external ID.
    func has(_ name: UInt64) -> Bool { digests[name]?.isEmpty == false }

    mutating func addUnnamed(of name: UInt64) {
        guard digests[name] == nil, digests.count < Self.namesMax else { return }
        digests[name] = [Self.unnamed]
        incompleteCount += 1
    }

    mutating func add(_ key: InstanceKey) {
        let name = Self.name(of: key.app)
        if !has(name) { incompleteCount += 1 }
        digests[name, default: []].insert(key.digest)
    }

    mutating func remove(_ key: InstanceKey) {
        let name = Self.name(of: key.app)
        if digests[name]?.remove(key.digest) != nil, !has(name) { incompleteCount -= 1 }
    }
}
