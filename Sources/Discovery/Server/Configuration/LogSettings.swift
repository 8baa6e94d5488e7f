/// What is logged, and in which format.
struct LogSettings: Sendable, Equatable {
    /// The least severe level that is written.
    var level = LogLevel.info
    /// Text for people, JSON for collectors.
    var format = Format.text

    enum Format: String, Sendable, CaseIterable {
        case text, json
    }

    init() {}

    init(reading reader: inout SettingReader) {
        level = reader.choice("log.level", default: level)
        format = reader.choice("log.format", default: format)
        // Settings for the log files of bilibili nodes. This node logs to stderr and nowhere else.
        let theirs = [
            "family", "host", "stdout", "dir", "fileBufferSize", "maxLogFile", "rotateSize", "v",
            "module", "filter", "agent", "noagent",
        ]
        for key in theirs { reader.ignore("log.\(key)") }
    }
}
