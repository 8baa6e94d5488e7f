internal import DiscoveryShared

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

/// A value that is read again within a second after an operator has changed its files. If they have
/// a mistake, the value that was read before stays.
struct FileSet<Value: Sendable>: WatchedSource {
    static var pollMilliseconds: Int { 200 }

    private let logger: Logger
    private let audit: AuditLog
    private var reading: FileReading<Value>
    private var problem: String?
    /// Whether `reading` or `problem` has changed since the last `log`.
    private var isUnlogged = false
    private var detector = ChangeDetector()
    /// How many polls in a row have each found the files changing.
    private var changingPolls = 0

    init(_ reading: FileReading<Value>, logger: Logger, audit: AuditLog) {
        (self.reading, self.logger, self.audit) = (reading, logger, audit)
    }

    var status: (value: Value, hasProblem: Bool) { (reading.value, problem != nil) }

    /// Takes the value of `reading`, and watches its files instead of the former ones.
    mutating func replace(by reading: FileReading<Value>) -> Value {
        self = FileSet(reading, logger: logger, audit: audit)
        return reading.value
    }

    mutating func poll() -> Value? {
        guard isDue() else { return nil }
        do {
            if problem == nil, try contentHash(of: reading.paths) == reading.content { return nil }
            (reading, problem) = (try FileReading(reading.paths, read: reading.read), nil)
        } catch {
            isUnlogged = exchange(&problem, with: "\(error)") != "\(error)"
            return nil
        }
        isUnlogged = true
        return reading.value
    }

    mutating func log() {
        guard exchange(&isUnlogged, with: false) else { return }
        if let problem { return logger.error("\(problem); what was read before stays in effect") }
        let message = "read again and in effect: \(reading.paths.joined(separator: " and "))"
        logger.notice("\(message)")
        audit.note(message)
    }

    /// Half of a file may be valid too, so files are read when they hold still. Files that never do
    /// are read at the third poll.
    private mutating func isDue() -> Bool {
        do {
            let verdict = try detector.look(at: reading.paths)
            changingPolls = verdict == .changing ? changingPolls + 1 : 0
            return switch verdict {
            case .unchanged: problem != nil
            case .changing: changingPolls >= 3
            case .settled: true
            }
        } catch {
            // Reading the files names the one that is missing.
            return true
        }
    }
}
