/// An operator's request to drain an instance, or to end its drain.
package struct DrainRequest: Sendable {
    package var env: [UInt8]
    package var appid: [UInt8]
    /// Empty: the zone in which the application has an instance with this hostname.
    package var zone: [UInt8]
    package var hostname: [UInt8]
    /// How long the drain is to last; nil: the drain ends now.
    package var length: TimeSpan?
    package var reason: [UInt8]
    package var author = ClientIdentity()
    /// See `OperatorRule.author`.
    package var ruleAuthor: [UInt8] = []
    /// Whether the last instance of the application may be drained too.
    package var isForced: Bool

    package init(
        env: [UInt8], appid: [UInt8], zone: [UInt8], hostname: [UInt8], length: TimeSpan?,
        reason: [UInt8] = [], isForced: Bool = false
    ) {
        self.env = env
        self.appid = appid
        self.zone = zone
        self.hostname = hostname
        self.length = length
        self.reason = reason
        self.isForced = isForced
    }
}

/// The response to a `DrainRequest`: which nodes have woken their polls already.
package struct DrainReport: Equatable, Sendable {
    /// The instance.
    package var key: InstanceKey
    /// When the drain ends.
    package var end: WallTime
    /// Addresses of nodes, this one first.
    package var told: [String] = []
    /// Nodes that lack the drain. They get it as soon as they are reachable.
    package var untold: [String] = []
    /// Whether this node has written the drain to its store; nil without a store.
    package var isStored: Bool?
    package var warnings: [String] = []
    /// What the drain leaves without a listed instance.
    package var emptied: Emptied?

    package enum Emptied: String, Sendable { case zone, app }
}

/// One line of `/discovery/drains`.
package struct DrainEntry: Equatable, Sendable {
    /// The instance.
    package var key: InstanceKey
    package var drain: OperatorRule
    package var begin: WallTime
    package var end: WallTime
    /// The status that the client has given its instance; nil if it is not registered.
    package var status: InstanceStatus?
}
