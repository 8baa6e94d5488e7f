internal import Logging
internal import Synchronization

/// A value that was read from files, with all that is needed to read it again.
struct FileReading<Value: Sendable>: Sendable {
    let value: Value
    fileprivate let paths: [String]
    /// A hash of the files' content.
    fileprivate let content: Int
    fileprivate let read: @Sendable () throws(ConfigurationProblems) -> Value

    /// Empty paths are left out.
    init(
        _ paths: [String], read: @escaping @Sendable () throws(ConfigurationProblems) -> Value
    ) throws(ConfigurationProblems) {
        self.paths = paths.filter { !$0.isEmpty }
        self.read = read
        content = try contentHash(of: self.paths)
        value = try read()
    }
}

private func contentHash(of paths: [String]) throws(ConfigurationProblems) -> Int {
    var texts: [String] = []
    for path in paths { texts.append(try ConfigurationFile.text(path: path)) }
    return texts.hashValue
}

/// A value that is read from files, and read again within a second after an operator has changed
/// them. If they have a mistake, the value that was read before stays. Callable from any thread.
final class WatchedFiles<Value: Sendable>: Sendable {
    private struct Watch {
        var reading: FileReading<Value>
        var tell: @Sendable (Value) -> Void = { _ in }
        /// The hash of the files' content at the last look.
        var seen: Int?
        /// How many looks in a row have each found another content.
        var newLooks = 0
    }

    private let logger: Logger
    private let audit: AuditLog
    /// This lock is held while files are read, so requests take only the lock of `outcome`.
    private let state: Mutex<Watch>
    private let outcome: Mutex<(value: Value, problem: String?)>

    init(_ reading: FileReading<Value>, logger: Logger, audit: AuditLog) {
        self.audit = audit
        self.logger = logger
        state = Mutex(Watch(reading: reading))
        outcome = Mutex((reading.value, nil))
    }

    var value: Value { outcome.withLock { $0.value } }

    var hasProblem: Bool { outcome.withLock { $0.problem != nil } }

    /// Looks at the files from now on. `tell` gets each new value.
    func watch(_ tell: @escaping @Sendable (Value) -> Void = { _ in }) {
        state.withLock { $0.tell = tell }
        repeatEvery(milliseconds: 200, "files") { [self] in look() }
    }

    /// Takes the value of `reading`, and watches its files instead of the former ones.
    func replace(by reading: FileReading<Value>) { state.withLock { take(reading, &$0) } }

    private func look() {
        state.withLock { watch in
            do {
                guard try isDue(&watch) else { return }
                let reading = try FileReading(watch.reading.paths, read: watch.reading.read)
                take(reading, &watch)
                let news = "read again and in effect: \(reading.paths.joined(separator: " and "))"
                logger.notice("\(news)")
                audit.note(news)
            } catch {
                noteProblem("\(error)")
            }
        }
    }

    /// A file that is just being written may end early. So two looks have to agree. Files that
    /// never hold still are read at the third look.
    private func isDue(_ watch: inout Watch) throws -> Bool {
        let content = try contentHash(of: watch.reading.paths)
        defer { watch.seen = content }
        let isNew = content != watch.reading.content || hasProblem
        watch.newLooks = isNew && content != watch.seen ? watch.newLooks + 1 : 0
        return isNew && (content == watch.seen || watch.newLooks >= 3)
    }

    private func take(_ reading: FileReading<Value>, _ watch: inout Watch) {
        watch = Watch(reading: reading, tell: watch.tell)
        outcome.withLock { $0 = (reading.value, nil) }
        watch.tell(reading.value)
    }

    private func noteProblem(_ problem: String) {
        let former = outcome.withLock { exchange(&$0.problem, with: problem) }
        if problem != former { logger.error("\(problem); what was read before stays in effect") }
    }
}
