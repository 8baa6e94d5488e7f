import DiscoveryWire

/// The `[scheduler]` table: where the schedules of zones come from, and in which shape clients get
/// them.
struct SchedulerSettings: Sendable, Equatable {
    /// The folder of the scheduler files. A relative path begins where the node was started. Empty:
    /// none.
    var folder = ""
    /// bilibili nodes write an object, but the Go SDK reads an array: each kind of client throws
    /// away the answers made for the other.
    var shape = SchedulerShape.auto

    /// Whether `folder` is that of the configuration file, and no setting has named it.
    var isImplied = false

    init() {}

    /// A bilibili node's folder works as it is: the schedules beside `discovery.toml` count, and a
    /// file for all apps means the shape in which a bilibili node has sent that file.
    init(reading reader: inout SettingReader, file: String?) {
        var implied = ""
        if let file, case let name = "discovery.toml", file == name || file.hasSuffix("/" + name) {
            let beside = file == name ? "." : String(file.dropLast(name.count))
            var found = SchedulerFiles(folder: beside, shape: shape, isShared: true)
            if !reader.isGiven("scheduler.folder"),
                !found.look().changes.isEmpty || found.hasWrongFile
            {
                (implied, isImplied) = (beside, true)
            }
        }
        folder = reader.path("scheduler.folder", default: implied)
        var found = files
        if !folder.isEmpty, !reader.isGiven("scheduler.shape") { _ = found.look() }
        shape = reader.choice("scheduler.shape", default: found.hasListOfApps ? .array : shape)
    }

    var files: SchedulerFiles { SchedulerFiles(folder: folder, shape: shape, isShared: isImplied) }
}
