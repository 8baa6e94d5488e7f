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
        var needsShape = false
    }

    static let pollMilliseconds = 1_000

    private let logger: Logger
    private var files: SchedulerFiles
    private var unlogged: [SchedulerFiles.News] = []

    /// Nil without a folder.
    init?(settings: SchedulerSettings, logger: Logger) {
        if settings.folder.isEmpty { return nil }
        self.logger = logger
        files = settings.files
    }

    var status: Status {
        Status(
            schedules: files.inEffect.count, digest: files.digest, problems: files.problemCount,
            needsShape: files.needsShape)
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
            "env": "\(String(decoding: app.packed[app.env.range], as: UTF8.self))",
            "file": "\(path)",
        ]
    }
}
