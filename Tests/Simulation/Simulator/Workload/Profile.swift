import DiscoveryCore

/// What a provider declares, and how its service behaves. Only worlds with `checks` have other
/// profiles than `plain`.
struct Profile {
    enum Service {
        case healthy
        /// Fails and recovers at random.
        case flaky
        /// Accepts connections and never answers.
        case hanging
    }

    /// Durations are seconds.
    struct Probe {
        var target = "/health"
        let interval: Int64
        var timeout: Int64 = 2
        var failures: Int64 = 2
        var successes: Int64 = 1
        /// The default of a permanent instance.
        var mustPassFirst = false
    }

    var probe: Probe?
    var ttl: Int64?
    /// Nil: the node's lease.
    var lease: Int64?
    var isPermanent = false
    var removeAfter: Int64?
    var service = Service.healthy
    /// Whether the provider stays: it registers and renews, but never leaves or sets a status.
    var isSteady = false

    /// A native client, or one of Eureka.
    static let plain = Profile()

    static let all = [
        Profile(probe: Probe(interval: 3), service: .flaky),
        // Consul's HTTP check, and its TTL check.
        Profile(
            probe: Probe(interval: 5, failures: 1, mustPassFirst: true), isPermanent: true,
            removeAfter: 15, isSteady: true),
        Profile(ttl: 15, isPermanent: true, removeAfter: 15, isSteady: true),
        Profile(isSteady: true),
        Profile(probe: Probe(target: "tcp", interval: 2, successes: 2), service: .flaky),
        Profile(
            probe: Probe(interval: 3), ttl: 45, isPermanent: true, removeAfter: 30,
            service: .flaky),
        Profile(lease: 100),
        Profile(isPermanent: true),
        Profile(
            probe: Probe(interval: 4, timeout: 1, mustPassFirst: true), isPermanent: true,
            service: .hanging),
        Profile(
            probe: Probe(interval: 15, timeout: 1, failures: 1), isPermanent: true, service: .flaky,
            isSteady: true),
        Profile(lease: 9),
        Profile(probe: Probe(interval: 2, timeout: 1), ttl: 12, isPermanent: true, isSteady: true),
    ]

    var hasChecks: Bool { probe != nil || ttl != nil }
    /// Whether only heartbeats and the port show that the instance lives.
    var isByLease: Bool { !hasChecks && !isPermanent }

    /// The same, but a flaky service is asked by gRPC's health protocol instead of HTTP.
    var overGRPC: Profile {
        var profile = self
        if service == .flaky, probe?.target == "/health" { profile.probe?.target = "grpc" }
        return profile
    }

    var declared: [InstanceContent.Entry] {
        let check = probe.map {
            "\($0.target) interval=\($0.interval)s timeout=\($0.timeout)s failures=\($0.failures) "
                + "successes=\($0.successes)" + ($0.mustPassFirst ? "" : " initial=passing")
        }
        let values = [
            (Declarations.checkKey, check),
            (Declarations.checkKey(at: 1), ttl.map { "ttl=\($0)s" }),
            (Declarations.leaseKey, isPermanent ? Declarations.permanent : lease.map { "\($0)s" }),
            (Declarations.removeAfterKey, removeAfter.map { "\($0)s" }),
        ]
        return values.compactMap { key, value in
            value.map { .init(key: Array(key.utf8), value: Array($0.utf8)) }
        }
    }

    /// How long the instance stays up without a renewal, nanoseconds; nil if it needs none.
    func patience(usual: TimeSpan) -> TimeSpan? {
        let lease = isPermanent ? nil : lease.map { $0 * TimeSpan.second } ?? usual
        return [lease, ttl.map { $0 * TimeSpan.second }].compactMap(\.self).min()
    }

    /// How long the probes may take to find that the service is well again, nanoseconds.
    var recovery: TimeSpan { probe.map { $0.interval * $0.successes * TimeSpan.second } ?? .zero }

    /// How much longer than `detection` a node may take to decide: a TTL has to run out, and the
    /// node may hesitate for two periods. Nanoseconds.
    var decision: TimeSpan {
        let period = max(ttl ?? 0, probe.map { $0.interval + $0.timeout } ?? 0)
        return ((ttl ?? 0) + min(2 * period, 60)) * TimeSpan.second
    }

    /// How long the probes of all nodes may take to time out on the service, nanoseconds.
    var detection: TimeSpan {
        probe.map { ($0.interval * $0.failures + 2 * $0.timeout) * TimeSpan.second } ?? .zero
    }
}
