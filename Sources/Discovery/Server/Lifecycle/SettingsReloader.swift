internal import DiscoveryPlatform
internal import Synchronization

/// Takes over changed settings while the node runs.
final class SettingsReloader: Sendable {
    /// The settings that take effect without a restart, besides the seeds and those of protocols.
    /// Certificates, rights and scheduler files are read again by themselves.
    /// `limits.memory_megabytes` needs a restart, because the node may already hold more than a new
    /// limit. Long polls that are open keep their hold time.
    static let changeable: Set<String> = [
        "audit.file", "auth.file", "auth.mode", "auth.trust_loopback", "cluster.allow",
        "cluster.compare_seconds", "cluster.outbox_max", "cluster.token", "cluster.token_file",
        "httpClient.dial", "httpClient.keepAlive", "httpServer.timeout", "limits.address_percent",
        "limits.body_bytes_max", "limits.client_mode", "limits.client_requests_per_second",
        "limits.connections_max", "limits.head_bytes_max", "limits.head_seconds",
        "limits.idle_seconds", "log.level", "polls.apps_per_poll_max", "polls.hold_seconds",
        "tls.ca", "tls.certificate", "tls.client_ca", "tls.clients", "tls.key",
    ]

    private struct State {
        var inEffect: Configuration.Loaded
        /// The values in effect, by key. A default that a restart would change is still the old
        /// one.
        var values: [String: String]
        var hasFailed = false
    }

    private let load: @Sendable () throws(ConfigurationProblems) -> Configuration.Loaded
    private let services: NodeServices
    private let logger: Logger
    private let state: Mutex<State>

    /// `loaded`: what the node was started with.
    init(
        _ loaded: Configuration.Loaded, services: NodeServices, logger: Logger,
        load: @escaping @Sendable () throws(ConfigurationProblems) -> Configuration.Loaded
    ) {
        self.load = load
        self.services = services
        self.logger = logger
        state = Mutex(State(inEffect: loaded, values: Self.values(of: loaded)))
    }

    /// Whether the last attempt found a mistake.
    var hasFailed: Bool { state.withLock { $0.hasFailed } }

    /// Reads the configuration again. If it has a mistake, nothing changes. Returns what has
    /// happened, in sentences.
    func reload() throws(ConfigurationProblems) -> [String] {
        try state.withLock { state throws(ConfigurationProblems) in
            do throws(ConfigurationProblems) {
                let sentences = try take(try load(), into: &state)
                state.hasFailed = false
                for sentence in sentences { logger.notice("\(sentence)") }
                services.audit.note("reload", ["outcome": sentences.joined(separator: "; ")])
                return sentences
            } catch {
                // The error quotes the file, which holds a secret.
                services.audit.note("reload", ["outcome": "failed: the log says why"])
                state.hasFailed = true
                logger.error("the settings stay as they are: \(error)")
                throw error
            }
        }
    }

    private func take(_ loaded: Configuration.Loaded, into state: inout State)
        throws(ConfigurationProblems) -> [String]
    {
        let (old, new) = (state.values, Self.values(of: loaded))
        let changed = Set(old.keys).union(new.keys).filter { new[$0] != old[$0] }
        let keys = Set(
            Self.changeable.union(loaded.configuration.protocols.keys).map { $0.lowercased() })
        // The keys of [tls] were checked together. If one of them has to wait, all do.
        let takesTLS = changed.allSatisfy { !$0.hasPrefix("tls.") || keys.contains($0) }
        func isTaken(_ key: String) -> Bool {
            // `nodes` are the nodes of this zone. If the zone has to wait, the seeds do too.
            if key == "nodes" || key.hasPrefix("zones.") { return !changed.contains("env.zone") }
            return keys.contains(key) && (takesTLS || !key.hasPrefix("tls."))
        }
        let taken = changed.filter { isTaken($0.lowercased()) }
        try refuseLockout(by: loaded.configuration, after: old)
        let inEffect: Configuration.Loaded
        do {
            // The port of a protocol that is turned off stays open, but serves nothing.
            inEffect = try loaded.taking(over: state.inEffect) { key in
                isTaken(key)
                    || key.hasSuffix(".listen")
                        && new[key.replacing(".listen", with: ".enabled")] == "false"
            }
        } catch {
            let reason = "the new settings fit only together with those that need a restart"
            throw ConfigurationProblems(all: [.refused("\(reason): restart the node")] + error.all)
        }
        // Also certificates that wait for a restart must be usable.
        let certificates = try NodeTLS.read(
            loaded.configuration.tls, atStart: !taken.contains { $0.hasPrefix("tls.") })
        let warnings = try services.apply(
            inEffect.configuration, changed: taken, certificates: certificates)
        state.inEffect = inEffect
        for key in taken { state.values[key] = new[key] }
        if loaded.isTrial { return ["this is a trial node, which has no configuration file"] }
        return Self.sentences(taken, changed.subtracting(taken)) + warnings
    }

    /// The login of the admin port lasts until a restart, so somebody must keep a token for it.
    private func refuseLockout(by new: Configuration, after values: [String: String])
        throws(ConfigurationProblems)
    {
        let now = Int(Clocks.wall / 1_000_000_000)
        guard values["admin.auth"] == "true", !new.admission.hasToken,
            services.peers.status.value.hasToken
                || services.rights.principals?.hasOperatorToken(at: now) == true,
            try Rights.read(new.auth).value.principals?.hasOperatorToken(at: now) != true
        else { return }
        throw ConfigurationProblems(all: [
            .refused(
                "no operator could log in at the admin port: keep cluster.token or an operator's "
                    + "token, or restart the node with admin.auth = false")
        ])
    }

    private static func sentences(_ taken: Set<String>, _ others: Set<String>) -> [String] {
        func sentence(_ start: String, _ keys: Set<String>) -> String {
            "\(start): \(keys.sorted().joined(separator: ", "))"
        }
        var sentences: [String] = []
        if !taken.isEmpty { sentences.append(sentence("in effect now", taken)) }
        if !others.isEmpty { sentences.append(sentence("in effect after a restart", others)) }
        return sentences.isEmpty ? ["no setting has changed"] : sentences
    }

    private static func values(of loaded: Configuration.Loaded) -> [String: String] {
        var values = Dictionary(loaded.effective.map { ($0.key, $0.value) }) { $1 }
        // `effective` does not show the secret.
        values["cluster.token"] = loaded.configuration.admission.token
        // These defaults follow other settings, which is not a change that the operator made.
        for key in ["limits.connections_max", "auth.trust_loopback"]
        where !loaded.givenKeys.contains(key) {
            values[key] = nil
        }
        return values
    }
}
