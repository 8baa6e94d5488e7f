package import DiscoveryCore

/// Settings for calls to bilibili nodes. Durations are nanoseconds.
package struct BilibiliSettings: Sendable, Equatable {
    /// How long a bilibili node may take to answer a write, or the question whether it is
    /// reachable.
    package var callTimeout = 2 * TimeSpan.second
    /// How long a bilibili node may take to tell everything.
    package var fetchAllTimeout = 40 * TimeSpan.second
    /// How often everything is compared with a bilibili node. The cost grows with the size of the
    /// registry.
    package var fetchAllInterval = 5 * TimeSpan.minute
    /// After a failure everything is compared sooner, but not more often than this.
    package var fetchAllPause = 30 * TimeSpan.second
    /// How many writes may be under way to one bilibili node, which takes one per request. That
    /// allows 800 a second to a zone that is 40 ms away.
    package var writesMax = 32
    /// An answer with so many records takes no further part: Core takes in a whole answer in one
    /// step.
    package var recordsMax = 2_048
    /// bilibili nodes cannot be told how old a renewal is: each renewal starts a whole lease. So
    /// two bilibili nodes could keep a dead instance alive through this node. To prevent that, they
    /// are not told of an instance that has had no heartbeat for longer than this. Clients renew
    /// every 30 s.
    package var renewalAgeMax = 30 * TimeSpan.second
    /// For so long after an operator action, the instances that it takes out are sent however old
    /// their heartbeats are: a bilibili node's self-preservation would serve a dead zone for an
    /// hour. That is time for 100,000 writes.
    package var withdrawalWindow = 2 * TimeSpan.minute
    /// This node's region, which bilibili nodes send along with every renewal and deregistration.
    package var region: [UInt8] = []

    package init() {}
}
