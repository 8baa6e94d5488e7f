package import DiscoveryCore
internal import Synchronization

/// Names the list in a response.
package struct ListVersion: Sendable {
    /// The timestamp of the view that the list was made from.
    package let latest: Int64
    /// A hash of the body.
    package let digest: UInt64
    /// The protocol's own number for the list.
    package let index: Int64
    /// Whether a limit has cut the list short.
    package let isPartial: Bool

    package init(latest: Int64, digest: UInt64, index: Int64, isPartial: Bool = false) {
        (self.latest, self.digest, self.index, self.isPartial) = (latest, digest, index, isPartial)
    }
}

/// A wait for a change of a *response*, which may show only a part of what changes in its view.
/// The gateway reads the view at once, and then as often as this asks for.
package protocol BlockingQuery {
    /// `waited`: nanoseconds since the request arrived.
    mutating func next(after head: ResponseHead, waited: TimeSpan) -> BlockingStep
}

package enum BlockingStep {
    /// Sends the body that was read last. Nil: with its own head.
    case respond(ResponseHead? = nil)
    /// Reads again when the view differs from this timestamp, or after `hold` nanoseconds.
    case wait(latest: Int64, hold: TimeSpan)
}

/// What a blocking query reads.
package enum Watched: Hashable, Sendable {
    case app(AppKey)
    case catalog(env: [UInt8], needsAllInstances: Bool = false)

    /// With a timestamp of 0 the wait ends at once, so even an unknown app has a version.
    package func query(latest: Int64 = 0, hold: TimeSpan, in batch: inout Batch) -> Query {
        let wait = Query.Wait(hold: hold, options: [.emptyIsChange, .endsWithList])
        switch self {
        case .app(let app):
            return Query(.apps(batch.store(apps: [(app, latest)]), .anyStatus), wait: wait)
        case .catalog(let env, let needsAll):
            let scope = Query.Scope.catalog(env: env, latest: latest)
            return Query(scope, wait: wait, needsAllInstances: needsAll)
        }
    }
}

/// The version that each query was given last, so that an unchanged response keeps its index. One
/// for a node. An entry that is forgotten costs the clients of that query one early response.
package final class ListVersions: Sendable {
    private struct Generation {
        /// The variant that was stored last is the last of its family.
        var families: [Int: [(variant: Int, version: ListVersion)]] = [:]
        var count = 0
    }

    private static let generationSize = 32_768
    private static let familySizeMax = 64

    private let generations = Mutex((newer: Generation(), older: Generation()))

    package init() {}

    /// Stores what `next` makes of the last version of the query, unless that is of a later view.
    /// `family`: what the query shares with those whose versions a client may mix up with its own.
    package func update(
        _ query: some Hashable, of family: some Hashable,
        _ next: (_ last: ListVersion?, _ siblings: [ListVersion]) -> ListVersion
    ) -> ListVersion {
        let (variant, key) = (query.hashValue, family.hashValue)
        return generations.withLock { all in
            let known = all.newer.families[key] ?? all.older.families[key] ?? []
            let last = known.first { $0.variant == variant }?.version
            let siblings = known.filter { $0.variant != variant }
            let version = next(last, siblings.map(\.version))
            if let last, LatestTimestamp.isEarlier(version.latest, than: last.latest) {
                return version
            }
            if all.newer.count >= Self.generationSize { all = (Generation(), all.newer) }
            let kept = Array(siblings.suffix(Self.familySizeMax - 1)) + [(variant, version)]
            let replaced = all.newer.families.updateValue(kept, forKey: key)
            all.newer.count += kept.count - (replaced?.count ?? 0)
            return version
        }
    }
}

/// A node has one, so equal encoders have the same.
extension ListVersions: Hashable {
    package static func == (one: ListVersions, other: ListVersions) -> Bool { one === other }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
