/// A value that was read from files, with all that is needed to read it again.
struct FileReading<Value: Sendable>: Sendable {
    /// Gets the value that is in effect, if there is one, and may refuse to replace it.
    typealias Read = @Sendable (_ inEffect: Value?) throws(ConfigurationProblems) -> Value

    let value: Value
    fileprivate let paths: [String]
    /// A hash of the files' content.
    fileprivate let content: Int
    /// The files as they were when they were read.
    fileprivate var stamps: [FileStamp]
    fileprivate let read: Read

    /// Empty paths are left out.
    init(_ paths: [String], replacing inEffect: Value? = nil, read: @escaping Read)
        throws(ConfigurationProblems)
    {
        self.paths = paths.filter { !$0.isEmpty }
        self.read = read
        stamps = FileStamp.all(of: self.paths)
        content = try contentHash(of: self.paths)
        value = try read(inEffect)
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
    /// How long a file that has shrunk must keep its size. Its writer may only have paused.
    static var patiencePolls: Int { 25 }

    private let logger: Logger
    private let audit: AuditLog
    private var reading: FileReading<Value>
    private var problem: String?
    /// Whether `reading` or `problem` has changed since the last `log`.
    private var isUnlogged = false
    private var detector = ChangeDetector()
    /// How many polls in a row have each found the files changing.
    private var changingPolls = 0
    /// The sizes of the files, and for how many polls they have had them.
    private var sizes: (bytes: [Int64], polls: Int) = ([], 0)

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
        let stamps = FileStamp.all(of: reading.paths)
        guard !mayBeUnfinished(stamps), isDue() else { return nil }
        do {
            if problem == nil, try contentHash(of: reading.paths) == reading.content {
                reading.stamps = stamps
                return nil
            }
            reading = try FileReading(reading.paths, replacing: reading.value, read: reading.read)
            problem = nil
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

    private mutating func mayBeUnfinished(_ stamps: [FileStamp]) -> Bool {
        let bytes = stamps.map(\.size)
        sizes = (bytes, bytes == sizes.bytes ? sizes.polls + 1 : 0)
        return sizes.polls < Self.patiencePolls
            && zip(stamps, reading.stamps).contains { $0.hasShrunk(since: $1) }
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
