import DiscoveryCore

/// A registered program: it registers, renews, changes, and leaves with or without a
/// deregistration.
struct Provider {
    enum State {
        case absent
        /// The provider wants to be registered. It renews, and registers again if a node tells it
        /// to.
        case alive
        /// The provider has sent a deregistration.
        case cancelled
        /// The provider sends nothing any more, and has sent no deregistration.
        case dead
    }

    enum Operation { case register, renew, set, cancel }

    let index: Int
    let app: Int
    let key: InstanceKey
    /// The zone in `key`.
    let zone: Int
    /// The number in its first address. Providers share a machine only in a small env.
    let machine: Int
    let profile: Profile
    /// The host that the provider asks. At first it is in the provider's home zone.
    var host: Int
    var random: SplitMix64
    var state = State.absent
    /// The operation that has not succeeded yet.
    var operation: Operation?
    /// Whether the provider waits for an answer. False while it pauses before the next attempt.
    var isWaiting = false
    /// Grows all the time. Answers and timers with a smaller number belong to an earlier operation.
    var serial = 0
    var revision = 0
    var status = InstanceStatus.up
    /// When the provider next decides whether to change something.
    var nextChange: TimeSpan = .zero
    /// When a renewal or register was last answered with 0.
    var lastRenewal: TimeSpan = .zero
    /// When the provider last sent a renewal or register.
    var lastSign: TimeSpan = .min / 2
    var failures = 0
    var process = ProviderProcess()
    /// Since when the provider's machine has had no power.
    var offSince: TimeSpan?
    var hasBeenOff = false

    var isOff: Bool { offSince != nil }

    /// In worlds with `checks`, such a provider never gives its instance the status waiting.
    var neverWaits: Bool { index % 4 != 1 || profile.isSteady }
}
