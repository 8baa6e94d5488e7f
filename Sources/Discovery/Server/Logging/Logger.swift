internal import DiscoveryPlatform
internal import Synchronization

/// The node's log. Writes every event as one line, from any thread.
///
/// An event below the level costs one atomic load: its message and its fields are never made.
final class Logger: Sendable {
    typealias Metadata = [String: String]

    private let threshold: Atomic<Int>
    private let format: LogSettings.Format
    private let now: @Sendable () -> Int64
    private let write: @Sendable ([UInt8]) -> Void

    /// Tests give their own clock. `write` gets a line at a time and should not block.
    init(
        settings: LogSettings, write: @escaping @Sendable ([UInt8]) -> Void,
        now: @escaping @Sendable () -> Int64 = { Int64(clamping: Clocks.wall) }
    ) {
        threshold = Atomic(settings.level.severity)
        format = settings.format
        self.now = now
        self.write = write
    }

    /// Sets the least severe level that is written.
    func setLevel(_ level: LogLevel) { threshold.store(level.severity, ordering: .relaxed) }

    func log(
        level: LogLevel, _ message: @autoclosure () -> String,
        metadata: @autoclosure () -> Metadata = [:]
    ) {
        guard level.severity >= threshold.load(ordering: .relaxed) else { return }
        write(
            LogFormat.line(
                format, nanosecondsSince1970: now(), level: level, message: message(),
                fields: metadata().sorted { $0.key < $1.key }))
    }

    func debug(_ message: @autoclosure () -> String, metadata: @autoclosure () -> Metadata = [:]) {
        log(level: .debug, message(), metadata: metadata())
    }

    func info(_ message: @autoclosure () -> String, metadata: @autoclosure () -> Metadata = [:]) {
        log(level: .info, message(), metadata: metadata())
    }

    func notice(_ message: @autoclosure () -> String, metadata: @autoclosure () -> Metadata = [:]) {
        log(level: .notice, message(), metadata: metadata())
    }

    func warning(_ message: @autoclosure () -> String, metadata: @autoclosure () -> Metadata = [:])
    {
        log(level: .warning, message(), metadata: metadata())
    }

    func error(_ message: @autoclosure () -> String, metadata: @autoclosure () -> Metadata = [:]) {
        log(level: .error, message(), metadata: metadata())
    }
}
