/// A query that turns the names of a foreign protocol into a key. It changes no record, and
/// never waits.
package enum Lookup: Sendable {
    /// The first of these apps that has instances, in this spelling or else in another case.
    case app([AppKey])
    /// The instance with this hostname, in whatever zone.
    case host(AppKey, hostname: [UInt8])
    /// The instance that a client at `host` means by one of its `ExternalIDs`.
    case id(
        env: [UInt8], id: [UInt8], host: [UInt8], reach: Reach = .anyHost, isHeartbeat: Bool = false
    )

    /// How far a search by ID goes, in this order. The raw values are positions among the hosts.
    package enum Reach: Int, CaseIterable, Sendable {
        case firstHost, secondHost, anyHost
    }
}

package struct LookupResult: Sendable {
    package var app: AppKey?
    package var instance: Instance?
    /// Several instances fit equally well. `instance` is nil then.
    package var isAmbiguous = false
    /// False while the node may lack instances, so that finding none means nothing.
    package var isComplete = true
    /// Until when no reader may be told that nothing was found, monotonic; see `Readiness`.
    package var withholdsEmptyUntil = Int64.min

    package init() {}
}
