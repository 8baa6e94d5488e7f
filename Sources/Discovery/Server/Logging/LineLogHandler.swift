internal import DiscoveryShared
import Logging
import Synchronization

/// Writes every event as one line.
struct LineLogHandler: LogHandler {
    var logLevel: Logger.Level {
        get { ownLevel ?? level.value }
        set { ownLevel = newValue }
    }
    private var ownLevel: Logger.Level?
    private let level: LogLevelSwitch
    var metadata: Logger.Metadata = [:]
    var metadataProvider: Logger.MetadataProvider?
    private let format: LogSettings.Format
    private let now: @Sendable () -> Int64
    private let write: @Sendable ([UInt8]) -> Void

    /// Tests give their own clock. `write` gets a line at a time and should not block.
    init(
        settings: LogSettings, level: LogLevelSwitch? = nil,
        now: @escaping @Sendable () -> Int64 = { Int64(clamping: Clocks.wall) },
        write: @escaping @Sendable ([UInt8]) -> Void
    ) {
        self.level = level ?? LogLevelSwitch(settings.level)
        format = settings.format
        self.now = now
        self.write = write
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        var all = metadata
        if let provided = metadataProvider?.get() {
            all.merge(provided) { _, newer in newer }
        }
        if let own = event.metadata {
            all = all.isEmpty ? own : all.merging(own) { _, newer in newer }
        }
        if let error = event.error { all["error"] = "\(error)" }
        let fields = all.map { (key: $0.key, value: $0.value.description) }
            .sorted { $0.key < $1.key }
        write(
            LogFormat.line(
                format, nanosecondsSince1970: now(), level: event.level,
                message: event.message.description, fields: fields))
    }
}

/// The lowest level that is logged. One for all loggers of the process.
final class LogLevelSwitch: Sendable {
    private let level: Mutex<Logger.Level>

    init(_ level: Logger.Level) { self.level = Mutex(level) }

    func set(_ level: Logger.Level) { self.level.withLock { $0 = level } }

    var value: Logger.Level { level.withLock { $0 } }
}
