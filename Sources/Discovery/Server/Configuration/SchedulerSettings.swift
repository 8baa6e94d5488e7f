import DiscoveryWire

/// The `[scheduler]` table: where the schedules of zones come from, and in which shape clients get
/// them.
struct SchedulerSettings: Sendable, Equatable {
    /// The folder of the scheduler files. A relative path begins where the node was started. Empty:
    /// none.
    var folder = ""
    /// Go nodes write an object, but the Go SDK reads an array: each kind of client throws away the
    /// answers made for the other.
    var shape = SchedulerShape.auto

    init() {}

    init(reading reader: inout SettingReader) {
        folder = reader.path("scheduler.folder")
        shape = reader.choice("scheduler.shape", default: shape)
    }
}
