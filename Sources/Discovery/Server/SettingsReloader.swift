internal import Logging
internal import Synchronization

/// Takes over changed settings while the node runs.
final class SettingsReloader: Sendable {
    /// The settings that take effect without a restart. Certificates, rights and scheduler files
    /// are read again by themselves.
    static let changeable: Set<String> = [
        "auth.mode", "cluster.allow", "cluster.token", "httpClient.dial", "httpClient.keepAlive",
        "limits.address_percent",
        "limits.body_bytes_max", "limits.client_mode", "limits.client_requests_per_second",
        "limits.connections_max", "limits.head_bytes_max",
        "limits.head_seconds", "limits.idle_seconds", "log.level",
    ]

    private struct State {
        /// The values in effect, by key.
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
        state = Mutex(State(values: Self.values(of: loaded)))
    }

    /// Whether the last attempt found a mistake.
    var hasFailed: Bool { state.withLock { $0.hasFailed } }

    /// Reads the configuration again. If it has a mistake, nothing changes. Returns what has
    /// happened, in sentences.
    func reload() throws(ConfigurationProblems) -> [String] {
        let sentences = try state.withLock { state throws(ConfigurationProblems) in
            let loaded: Configuration.Loaded
            do throws(ConfigurationProblems) {
                loaded = try load()
            } catch {
                state.hasFailed = true
                logger.error("the settings stay as they are: \(error)")
                throw error
            }
            state.hasFailed = false
            let (old, new) = (state.values, Self.values(of: loaded))
            let changed = Set(old.keys).union(new.keys).filter { new[$0] != old[$0] }
            // Another file with rights is read at the next start.
            let waiting = changed.contains("auth.file") ? ["auth.mode"] : []
            let taken = changed.intersection(Self.changeable).subtracting(waiting)
            for key in taken { state.values[key] = new[key] }
            services.apply(loaded.configuration, changed: taken)
            if loaded.isTrial { return ["this is a trial node, which has no configuration file"] }
            return Self.sentences(taken, changed.subtracting(taken))
        }
        for sentence in sentences { logger.notice("\(sentence)") }
        return sentences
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
        return values
    }
}
