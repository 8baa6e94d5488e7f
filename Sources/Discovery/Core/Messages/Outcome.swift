/// The result of an `Operation`. Expected failures are values, not errors.
package enum Outcome: Sendable {
    /// A successful registration, deregistration or update. `isStored`: false if the write has no
    /// lease, and is neither on the disk nor at a peer yet.
    case done(isStored: Bool = true)
    case renewed(Instance, renewed: WallTime)
    /// A renewal from a node that holds an older version. That node takes over ours.
    case senderIsOlder(Instance, renewed: WallTime)
    /// A renewal from a node that holds a newer version. That node then sends a registration.
    case senderIsNewer(Instance, renewed: WallTime)
    /// There is no such instance, or drain. `hasSiblings`, for a renewal: its app has other
    /// instances in its zone.
    case notFound(hasSiblings: Bool = false)
    case apps([AppView], missing: [MissingApp] = [])
    case catalog(CatalogView)
    case everything(RegistryView)
    /// Nothing has changed until the end of a wait.
    case unchanged
    case nodes([NodeEntry])
    indirect case drained(DrainReport)
    case drains([DrainEntry])
    indirect case steered(TrafficReport)
    indirect case rules(TrafficListing)
    indirect case events(EventReport)
    indirect case feed(FeedPage)
    /// The apps of the consumers are found in the view of all envs. Nil while a job shares it.
    indirect case consumers(ConsumerReport, CatalogView?)
    indirect case status(NodeFacts)
    indirect case examined(Examination.Result)
    indirect case inspection(Inspection, EnvView?)
    /// The response to another node.
    indirect case exchanged(ExchangeReply)
    /// With an error message for the caller.
    case refused(Refusal, String)
}

/// An app of a query that has no instance in the zone asked for, or is denied.
package struct MissingApp: Hashable, Sendable {
    package let key: AppKey
    /// The app's timestamp, if it has instances in other zones and the query did not wait.
    package let latestElsewhere: Int64?

    package init(_ key: AppKey, latestElsewhere: Int64? = nil) {
        self.key = key
        self.latestElsewhere = latestElsewhere
    }
}

/// One line of `/nodes`.
package struct NodeEntry: Equatable, Sendable {
    /// By which the nodes know each other.
    package var address: String
    /// See `DialedPort`.
    package var openAddress: String
    /// 0: reachable. 1: unreachable.
    package var status: Int
    package var zone: String
    /// Whether the node responds, but refuses every message. Only told where all zones are listed.
    package var isRefusing: Bool

    package init(address: String, status: Int, zone: String, isRefusing: Bool = false) {
        self.isRefusing = isRefusing
        (self.address, openAddress) = (address, address)
        self.status = status
        self.zone = zone
    }
}
