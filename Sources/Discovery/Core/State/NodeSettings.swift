/// The settings that a node gets at its start.
package struct NodeSettings: Sendable, Equatable {
    package var region = "sh"
    /// The version of the program, which others see in `infra.discovery`.
    package var version = ""
    package var zone = "sh001"
    package var env = "dev"
    /// Empty: the cluster has no name.
    package var clusterName = ""
    package var hostname = "localhost"
    /// The metadata of the node's own instance, which describes its machine.
    package var metadata: [String: String] = [:]

    /// How long an instance lives without a renewal. Existing clients renew every 30 s, so this is
    /// the time of three renewals.
    package var lease = 90 * TimeSpan.second
    /// An instance is overdue after this long without a renewal. Two renewals were missed then,
    /// which cannot be jitter.
    package var overdueAfter = 60 * TimeSpan.second
    /// Protection keeps an instance without renewals for this long at most.
    package var protectionCeiling = TimeSpan.hour
    /// Share of the instances that may be overdue before evictions stop, percent.
    package var overduePercentMax = 15
    /// Share of the instances that may be evicted within a minute, percent. One always may be.
    package var evictionPercentMax = 15
    /// During a mass time-out, an app fails open if less of its weight is healthy, percent.
    package var failOpenPercent = 25
    /// Instances that may be evicted in one step; the rest follow in the next one, so that renewals
    /// get in between.
    package var evictionsPerStepMax = 512
    /// How long reads are refused after a start; 0: not at all.
    package var startupProtection: TimeSpan = .zero
    /// False for a trial node on loopback, whose providers are mostly experiments.
    package var withholdsShortApps = true

    package var tombstoneLifetime = 2 * TimeSpan.hour
    package var tombstonesMax = 100_000
    /// Roughly the memory that all instances and their apps may take.
    package var instanceBytesMax = Int.max
    /// Zones that one application may be in. Each write and read looks through them.
    static let zonesPerAppMax = 100
    /// How many bytes of keys and values an update may leave in the metadata of one instance. For a
    /// registration, `DiscoveryWire` checks the metadata when it reads the request.
    package var metadataBytesMax = 60_000
    /// How many entries the metadata of one instance may have. An update unpacks and sorts the
    /// entries of up to a thousand instances.
    package static let metadataEntriesMax = 512

    package var pollHold = 30 * TimeSpan.second
    /// The least time between two wake-ups of an application, so that a burst becomes one.
    package var wakeInterval = 5 * TimeSpan.millisecond
    /// How many polls one step may end because of changes, and how many because of their
    /// deadlines. A poll counts once for each of its apps. The rest follow in the next
    /// step, so that renewals get in between.
    package var wakesPerStepMax = 512
    /// How many instances one step may decide on in each kind of review, such as the rounds of
    /// indirect checks. Heartbeats are served between the steps.
    package var reviewsPerStepMax = 128
    /// How many instances a response about several applications may hold, some 40 MB. The limit
    /// exists because the node's queue puts this response together. One about one application
    /// may be larger, and so may `fetch/all`.
    package var answerInstancesMax = 100_000
    /// How old the renewal times in a fetch may be.
    package var fetchAge = TimeSpan.second
    /// A version from another node is refused if it is further ahead than this, because no later
    /// write could beat it. A node whose clock is further off than this from the others does not
    /// use it.
    package var skewMax = TimeSpan.day

    /// How many file descriptors are reserved for runs of checks; see also `Input.spareFiles`.
    package var checkSocketsMax = 256
    /// Whether teams are kept apart, so that no address lets one app replace another's instance.
    package var isolatesApps = false
    package var dialedPort = DialedPort()
    /// Whether one address may be another machine in each zone.
    package var addressesOverlap = false

    /// Whether `Effect.save` is wanted.
    package var hasStore = false

    package var cluster = ClusterSettings()

    package init() {}
}

extension NodeSettings {
    /// Like `reviewsPerStepMax`, for work that only looks at an instance.
    var visitsPerStepMax: Int { 8 * reviewsPerStepMax }

    /// Nil if several sets in turn have added more metadata than an instance may have.
    func withinLimit(_ content: InstanceContent?) -> InstanceContent? {
        guard let content else { return nil }
        let size = content.metadataSize
        let isWithin = size.bytes <= metadataBytesMax && size.entries <= Self.metadataEntriesMax
        return isWithin ? content : nil
    }
}
