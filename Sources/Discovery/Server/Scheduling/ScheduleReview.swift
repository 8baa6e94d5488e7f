internal import DiscoveryCore
internal import DiscoveryWire
internal import Logging
internal import Synchronization

/// Warns of each scheduler file that names an env or a zone without instances, once for each cause.
final class ScheduleReview: Sendable {
    static let intervalMilliseconds = 10_000

    private let logger: Logger
    private let reported = Mutex<Set<String>>([])

    init(logger: Logger) { self.logger = logger }

    /// Looks at one schedule at a time, so that requests get in between.
    func run(on queue: NodeQueue) {
        var problems: Set<String> = []
        for (app, schedule) in queue.look({ $0.fileSchedules }) {
            let env = Array(app.packed[app.env.range])
            let zones = schedule.namedZones
            guard let cause = queue.look({ $0.unknownName(env: env, zones: zones) }) else {
                continue
            }
            let name = String(decoding: app.packed[app.appid.range], as: UTF8.self)
            problems.insert(
                Message.shown("the schedule of \(name) may have a wrong name: \(cause)"))
        }
        let known = reported.withLock { exchange(&$0, with: problems) }
        for problem in problems.subtracting(known).sorted() {
            logger.warning("scheduler: \(problem)")
        }
    }
}
