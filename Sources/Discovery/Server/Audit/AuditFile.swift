internal import DiscoveryPlatform
internal import Glibc
internal import Synchronization

/// The file of the audit log. It holds only whole lines.
final class AuditFile: Sendable {
    /// Empty: none.
    let path: Mutex<String>
    /// Lines that could not be written: since the start, and since the file last said so.
    let lostTotal = Atomic<UInt64>(0)
    private let gap = Atomic<UInt64>(0)
    private let logger: Logger
    private let writing = Mutex(())
    private let hang = HangWatch()

    private static let lineFeed = UInt8(ascii: "\n")

    init(path: String, logger: Logger) {
        self.path = Mutex(path)
        self.logger = logger
    }

    /// Whether the last write has failed, or the present one hangs.
    var isFailing: Bool { gap.load(ordering: .relaxed) > 0 || hang.isHung }

    static func line(_ message: String, _ fields: [String: String] = [:]) -> [UInt8] {
        LogFormat.line(
            .json, nanosecondsSince1970: Int64(clamping: Clocks.wall), level: .info,
            message: message, fields: fields.sorted { $0.key < $1.key })
    }

    /// Without lines, only the notice of lost lines is tried again.
    func write(_ lines: [UInt8]) {
        writing.withLock { _ in
            let (path, missing) = (path.withLock { $0 }, gap.load(ordering: .relaxed))
            if path.isEmpty || (lines.isEmpty && missing == 0) { return }
            hang.begin()
            defer { hang.end() }
            let notice = missing == 0 ? [] : Self.line("\(missing) lines could not be written")
            guard let problem = Self.append(notice + lines, to: path) else {
                return gap.store(0, ordering: .relaxed)
            }
            if missing == 0 { logger.error("audit.file is not written: \(path): \(problem)") }
            let count = UInt64(lines.count { $0 == Self.lineFeed })
            gap.store(missing + count, ordering: .relaxed)
            lostTotal.add(count, ordering: .relaxed)
        }
    }

    /// Appends all lines or none, and returns what went wrong. Opens the file each time, so that it
    /// can be rotated at any moment.
    static func append(_ lines: [UInt8], to path: String) -> String? {
        let file = unsafe Glibc.open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0o640)
        if file < 0 { return TextFileError.lastOfSystem.description }
        defer { close(file) }
        let written = lines.count - writeAll(lines[...], to: file).count
        if written == lines.count { return nil }
        let problem = TextFileError.lastOfSystem
        if written > 0 { ftruncate(file, lseek(file, 0, SEEK_END) - written) }
        return problem.description
    }
}
