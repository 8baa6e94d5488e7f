internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import Synchronization

/// The log of what operators do and of requests that were refused: a file of its own, with one JSON
/// object a line. Nobody waits for the disk. Callable from any thread.
final class AuditLog: Sendable {
    /// Lines that any caller can cause. Each topic has its own limit, so that a client that asks
    /// for many apps does not hide that a write was refused.
    enum Topic: String {
        case refusedReads = "refused reads"
        case refusedWrites = "refused writes"
        case complaints = "rejected responses"
        case sets
        case moreHosts = "lines with further hosts of sets"
        case drains
        case backups
        case rules = "traffic rules"
    }

    let refusedSenders = RefusedSenders()
    private let complaints = Atomic<UInt64>(0)
    private let nextAddressWarning = Atomic(Int64.min)

    private struct Share: Hashable {
        let topic: Topic
        /// nil: all addresses that came after `sharesMax` was reached.
        let source: SourceAddress?
    }

    /// Lines about one topic and one address in a minute.
    static let linesMax = 60
    /// How many of those lines may be equal refusals. A client that retries must not use up its
    /// neighbours' lines.
    private static let repeatsMax = 3
    private static let sharesMax = 1_000

    private let logger: Logger
    private let file: AuditFile
    private let queue: LogQueue
    private let throttle = Mutex(
        LogThrottle<Share>(linesMax: linesMax, repeatsMax: repeatsMax, subjectsMax: .max))

    /// With an empty path no file is written. `logger` is told of refusals in any case.
    init(path: String, logger: Logger) {
        let file = AuditFile(path: path, logger: logger)
        self.logger = logger
        self.file = file
        queue = LogQueue(.json) { file.write($0) }
        repeatEvery(milliseconds: 60_000, "audit") { [weak self] in self?.endMinute() }
        repeatEvery(milliseconds: 5_000, "audit-retry") { [weak file] in file?.write([]) }
    }

    var isOn: Bool { file.path.withLock { !$0.isEmpty } }

    /// Writes to another file from now on, or to none. Waits for a second at most until the former
    /// file has its last lines. Throws, and changes nothing, if the new one cannot be written.
    func move(to path: String) throws(ConfigurationProblems) {
        if !path.isEmpty, let problem = AuditFile.append([], to: path) {
            let error = ConfigurationError.invalid(
                origin: path, key: "audit.file", found: "unusable (\(problem))",
                allowed: "a file that the node can write")
            throw ConfigurationProblems(all: [error])
        }
        note("audit.file has changed", ["file": path])
        queue.flush(milliseconds: 1_000)
        file.path.withLock { $0 = path }
    }

    var isFailing: Bool { isOn && file.isFailing }

    /// Lines that the disk did not take, or not in time.
    var lostTotal: UInt64 { queue.droppedTotal + file.lostTotal.load(ordering: .relaxed) }

    func note(_ message: String, _ fields: [String: String] = [:]) {
        if isOn { queue.append(AuditFile.line(message, fields)) }
    }

    /// Notes what a caller does, unless its address has had too many lines. Equal lines are all
    /// written, because each of them may undo what happened in between.
    func note(
        _ message: String, _ fields: [String: String], _ topic: Topic, from source: SourceAddress
    ) {
        if isOn, admitsLine(about: topic, from: source) { note(message, fields) }
    }

    /// Writes a refusal here and to the node's log, unless the address has had too many.
    func noteRefusal(_ sentence: String, _ topic: Topic, from source: SourceAddress) {
        guard admitsLine(about: topic, from: source, refusal: sentence) else { return }
        logger.warning("\(sentence)")
        note(sentence)
    }

    func noteComplaint(_ sentence: String, _ source: SourceAddress) {
        complaints.add(1, ordering: .relaxed)
        noteRefusal(sentence, .complaints, from: source)
    }

    /// The responses that clients have rejected since the start.
    var complaintCount: UInt64 { complaints.load(ordering: .relaxed) }

    /// Notes that a request was refused for its `Origin` or its `Host`; see `WebPages`.
    func noteWebPage(_ request: borrowing Request, isWrite: Bool) {
        noteRefusal(
            "a web page refused: \(request.remoteAddress) has sent a foreign Origin or Host",
            isWrite ? .refusedWrites : .refusedReads, from: request.source)
    }

    /// Warns, at most once an hour, of a client that has its token in the addresses of its nodes.
    func noteTokenInAddress(of request: borrowing Request) {
        let isBasic = request.withHeader("Authorization") { value in
            guard let value, value.count > 1 else { return false }
            // `Basic`, not `Bearer`.
            return value[1] | 0x20 == UInt8(ascii: "a")
        }
        guard isBasic else { return }
        let (now, due) = (Clocks.now.monotonic, nextAddressWarning.load(ordering: .relaxed))
        if now < Instant(due) { return }
        nextAddressWarning.store((now + .hour).nanoseconds, ordering: .relaxed)
        logger.warning(
            """
            \(request.remoteAddress) sends its token as in x:TOKEN@node. The Go SDK then logs the \
            token and keeps calling dead nodes, so live instances may be evicted: use discovery \
            forward instead
            """)
    }

    /// Counts a line. Returns false if the line has to be left out.
    private func admitsLine(
        about topic: Topic, from source: SourceAddress, refusal: String? = nil
    ) -> Bool {
        let now = Clocks.now.monotonic
        return throttle.withLock { throttle in
            var share = Share(topic: topic, source: source)
            if throttle.subjectCount >= Self.sharesMax, !throttle.contains(share) {
                share = Share(topic: topic, source: nil)
            }
            return throttle.admits(share, hash: refusal?.hashValue, at: now)
        }
    }

    /// Says how many lines were left out, and lets every address begin anew.
    private func endMinute() {
        for (share, count) in throttle.withLock({ $0.reset() }) {
            let sentence =
                "\(count) more \(share.topic.rawValue) from "
                + "\(share.source?.description ?? "other addresses") were left out"
            logger.warning("\(sentence)")
            note(sentence)
        }
    }

    /// Writes the last lines before the process ends. Waits for the disk for a second at most.
    func flush() {
        endMinute()
        queue.flush(milliseconds: 1_000)
    }
}
