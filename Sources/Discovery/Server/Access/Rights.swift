internal import DiscoveryCore
internal import DiscoveryWire
internal import Logging
internal import Synchronization

/// Decides which clients may write and read which apps. Callable from any thread.
final class Rights: Sendable {
    enum Act: String { case read, write }

    struct Figures: Sendable {
        /// Requests that were refused, or would have been.
        var refused: UInt64 = 0
        var hasProblem = false
        /// When the next principal loses its rights.
        var nextEnd: CalendarDay?
    }

    private struct Refusals {
        var count: UInt64 = 0
        /// One for reads and one for writes: a client that asks for many apps must not hide that a
        /// write was refused.
        var reads = RareNews(pause: 600 * Duration.second)
        var writes = RareNews(pause: 600 * Duration.second)
        var strangers = RareNews(pause: 600 * Duration.second)
    }

    private let modeNow: Mutex<AuthSettings.Mode>
    private let logger: Logger
    private let audit: Logger
    /// nil if no file is named. Every client may do everything then.
    private let file: WatchedFiles<Principals>?
    private let refusals = Mutex(Refusals())

    /// Throws if the file cannot be read or has a mistake. A node does not start then.
    init(settings: AuthSettings, logger: Logger, audit: Logger) throws {
        modeNow = Mutex(settings.mode)
        self.logger = logger
        self.audit = audit
        let path = settings.file
        file =
            path.isEmpty
            ? nil
            : try WatchedFiles([path], logger: logger) {
                try Principals(try ConfigurationFile(path: path))
            }
    }

    private var mode: AuthSettings.Mode { modeNow.withLock { $0 } }

    func setMode(_ mode: AuthSettings.Mode) { modeNow.withLock { $0 = mode } }

    var isOn: Bool { file != nil && mode != .off }

    /// nil if every client may do everything.
    var principals: Principals? {
        guard let file, mode != .off else { return nil }
        return file.value
    }

    /// Whether some clients may read only some apps.
    var hidesApps: Bool { principals?.hidesApps ?? false }

    /// `now` is in seconds since 1970.
    func figures(at now: Int) -> Figures {
        Figures(
            refused: refusals.withLock { $0.count }, hasProblem: file?.hasProblem ?? false,
            nextEnd: file?.value.nextEnd(after: now))
    }

    func watch() { file?.watch() }

    var isEnforced: Bool { file != nil && mode == .enforce }

    /// Notes that the principal may not write or read the app, or all apps if it is nil. Returns
    /// the answer to the caller; nil: the rights are not enforced, and the request goes on.
    func refuse(
        _ principal: Principals.Principal, _ act: Act, _ app: AppKey?, from remote: String
    ) -> Rejection? {
        let name =
            app.map { app in
                String(decoding: app.packed[app.env.range], as: UTF8.self) + "/"
                    + String(decoding: app.packed[app.appid.range], as: UTF8.self)
            } ?? "the list of all apps"
        let patterns = act == .write ? principal.write : principal.readable ?? []
        let allowed = patterns.map(\.description).joined(separator: ", ")
        let sentence =
            "\(principal.name) may not \(act) \(name) (from \(remote)); allowed: "
            + (allowed.isEmpty ? "nothing" : allowed)
        noteRefusal(act, "\(principal.name) \(name)", sentence)
        return mode == .enforce ? Rejection(sentence, refusal: .forbidden) : nil
    }

    private func noteRefusal(_ act: Act, _ pair: String, _ sentence: String) {
        let now = Clocks.now.monotonic
        let outcome = mode == .enforce ? "refused" : "would be refused"
        let news = "\(pair) \(outcome)"
        let isNews = refusals.withLock { refusals in
            refusals.count += 1
            return switch act {
            case .read: refusals.reads.isDue(news, at: now)
            case .write: refusals.writes.isDue(news, at: now)
            }
        }
        if isNews { tell("a \(act) \(outcome): \(sentence)") }
    }

    /// Notes that a caller was refused who acted as a node of the cluster.
    func noteStranger(from remote: String) {
        let now = Clocks.now.monotonic
        if refusals.withLock({ $0.strangers.isDue(remote, at: now) }) {
            tell(
                "another node refused: \(remote) has neither this node's cluster.token nor an "
                    + "address in its cluster.allow")
        }
    }

    private func tell(_ news: String) {
        logger.warning("\(news)")
        audit.info("\(news)")
    }
}
