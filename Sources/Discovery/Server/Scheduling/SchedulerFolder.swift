internal import DiscoveryCore
internal import DiscoveryWire

/// The scheduler folder as a source of schedules for the node, and of lines for the log.
struct SchedulerFolder: WatchedSource {
    /// How many schedules are in effect, and how many files have a problem.
    struct Status: Sendable {
        var schedules = 0
        /// Equal on nodes with the same schedules: 32 bits.
        var digest: UInt32 = 0
        var problems = 0
    }

    static let pollMilliseconds = 1_000

    /// The node's own env.
    private let env: String
    private let logger: Logger
    private var files: SchedulerFiles
    private var unlogged: [SchedulerFiles.News] = []

    /// Nil without a folder.
    init?(settings: SchedulerSettings, env: String, logger: Logger) {
        if settings.folder.isEmpty { return nil }
        (self.env, self.logger) = (env, logger)
        files = settings.files
    }

    var status: Status {
        Status(
            schedules: files.inEffect.count, digest: files.digest, problems: files.problemCount)
    }

    mutating func poll() -> [Scheduled]? {
        let (changes, news) = files.look()
        unlogged = news
        return changes.isEmpty ? nil : changes
    }

    mutating func log() {
        for item in exchange(&unlogged, with: []) { tell(item) }
    }

    private func tell(_ news: SchedulerFiles.News) {
        switch news {
        case .taken(let path, let app, let rules):
            logger.notice(
                "a schedule is in effect",
                metadata: fields(app, path).merging(["zones": "\(rules)"]) { $1 })
            if let warning = Message.caseWarning(of: app.envName, known: env, in: path) {
                logger.warning("scheduler: \(warning)")
            }
        case .dropped(let path, let app):
            logger.notice("a schedule is no longer in effect", metadata: fields(app, path))
        case .ignored(let path):
            logger.warning("scheduler: \(path): not read, because its name does not end in .json")
        case .wrong(let path, let problem, let keeps):
            let kept = keeps ? "; what was read before stays in effect" : ""
            logger.error("scheduler: \(path): \(problem)\(kept)")
        }
    }

    private func fields(_ app: AppKey, _ path: String) -> Logger.Metadata {
        [
            "appid": "\(String(decoding: app.packed[app.appid.range], as: UTF8.self))",
            "env": "\(app.envName)",
            "file": "\(path)",
        ]
    }
}
