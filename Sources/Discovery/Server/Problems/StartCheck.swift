internal import DiscoveryCore
import Glibc

/// Reads the files that the next start would read, whenever one of them has changed.
struct StartCheck: WatchedSource {
    struct Obstacle {
        /// The setting, or the file, with which the node would not start.
        let file: String
        /// Whether the node's user may not read a file. `check-config` under sudo cannot see that.
        let isDenied: Bool
    }

    static let pollMilliseconds = 500
    static let (tokens, acls, certificates) = ("cluster.token_file", "auth.file", "[tls]")
    private static let otherName = "cluster.name, which differs from the name in its store"

    private let file: String
    /// The store, and the cluster's name that the node writes into it.
    private let store: (folder: String, clusterName: String)
    private let load: @Sendable () throws(ConfigurationProblems) -> Configuration.Loaded
    /// The files that the configuration named when it was last readable.
    private var named: [String] = []
    /// The files that it named at the start.
    private var original: [String]?
    private var detector = ChangeDetector()
    /// What would stop the start; nil if nothing would.
    private(set) var status: Obstacle?

    /// Nil for what can be read only once, such as a pipe.
    init?(
        file: String, running: Configuration,
        load: @escaping @Sendable () throws(ConfigurationProblems) -> Configuration.Loaded
    ) {
        (self.file, self.load) = (file, load)
        store = (running.store.folder, running.clusterName)
        do { _ = try detector.look(at: [file]) } catch { return nil }
    }

    mutating func poll() -> Never? {
        if isDue() { status = obstacle() }
        return nil
    }

    func log() {}

    private mutating func isDue() -> Bool {
        do {
            return try detector.look(at: [file] + named) == .settled
        } catch {
            // A file that returns unchanged has to be read again too.
            detector = ChangeDetector()
            return true
        }
    }

    private mutating func obstacle() -> Obstacle? {
        var reading = (name: "its configuration file", paths: [file])
        do {
            let configuration = try load().configuration
            if !store.folder.isEmpty, store.folder == configuration.store.folder,
                StoreVerdict.areForeign(store.clusterName, configuration.clusterName)
            {
                return Obstacle(file: Self.otherName, isDenied: false)
            }
            named = configuration.paths
            original = original ?? named
            // The next start may have more rights, such as a further group for a new key.
            let added = Set(named).subtracting(original ?? [])
            if added.contains(where: Self.isDenied) { return nil }
            reading = (Self.tokens, configuration.admission.paths)
            let tokens = try configuration.admission.readTokens()
            reading = (Self.acls, configuration.auth.paths)
            try Rights.read(configuration.auth).value.principals?.requireUnknown(
                clusterTokens: tokens)
            reading = (Self.certificates, configuration.tls.paths)
            _ = try NodeTLS.read(configuration.tls, atStart: true)
            return nil
        } catch {
            let isDenied = reading.paths.contains(where: Self.isDenied)
            return Obstacle(file: reading.name, isDenied: isDenied)
        }
    }

    private static func isDenied(_ path: String) -> Bool {
        unsafe access(path, R_OK) != 0 && errno == EACCES
    }
}
