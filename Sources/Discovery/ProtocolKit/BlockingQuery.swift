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
    mutating func next(after head: ResponseHead, waited: Int64) -> BlockingStep
}

package enum BlockingStep {
    /// Sends the body that was read last. Nil: with its own head.
    case respond(ResponseHead? = nil)
    /// Reads again when the view differs from this timestamp, or after `hold` nanoseconds.
    case wait(latest: Int64, hold: Int64)
}

/// What a blocking query reads.
package enum Watched: Hashable, Sendable {
    case app(AppKey)
    case catalog(env: [UInt8])

    /// With a timestamp of 0 the wait ends at once, so even an unknown app has a version.
    package func query(latest: Int64 = 0, hold: Int64, in batch: inout Batch) -> Query {
        let wait = Query.Wait(hold: hold, options: [.emptyIsChange, .endsWithList])
        switch self {
        case .app(let app):
            return Query(.apps(batch.store(apps: [(app, latest)]), .anyStatus), wait: wait)
        case .catalog(let env): return Query(.catalog(env: env, latest: latest), wait: wait)
        }
    }
}

/// The version that each query was given last, so that an unchanged response keeps its index. One
/// for a node. An entry that is forgotten costs the clients of that query one early response.
package final class ListVersions: Sendable {
    private static let generationSize = 32_768

    private let generations = Mutex<(newer: [Int: ListVersion], older: [Int: ListVersion])>(
        ([:], [:]))

    package init() {}

    /// Stores what `next` makes of the last version of the query, unless that is of a later view.
    package func update(_ query: some Hashable, _ next: (ListVersion?) -> ListVersion)
        -> ListVersion
    {
        let key = query.hashValue
        return generations.withLock { all in
            let last = all.newer[key] ?? all.older[key]
            let version = next(last)
            if let last, LatestTimestamp.isEarlier(version.latest, than: last.latest) {
                return version
            }
            if all.newer.count == Self.generationSize { all = ([:], all.newer) }
            all.newer[key] = version
            return version
        }
    }
}

/// A node has one, so equal encoders have the same.
extension ListVersions: Hashable {
    package static func == (one: ListVersions, other: ListVersions) -> Bool { one === other }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
