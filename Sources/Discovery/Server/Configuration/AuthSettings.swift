/// The `[auth]` table: whether clients need a right to write an app.
struct AuthSettings: Sendable, Equatable {
    enum Mode: String, CaseIterable {
        case off
        /// Every client may write. What `enforce` would refuse is logged and counted.
        case report
        case enforce
    }

    var mode = Mode.off
    /// The file with the principals. A relative path begins where the node was started.
    var file = ""

    /// The files that the node reads.
    var paths: [String] { mode == .off ? [] : [file] }

    init() {}

    init(reading reader: inout SettingReader, admission: NodeAdmission) {
        mode = reader.choice("auth.mode", default: mode)
        file = reader.path("auth.file")
        if mode == .off { return }
        if file.isEmpty {
            reader.reject(
                "auth.file", found: "missing",
                allowed: "the path of a file that says who may write and read which apps")
        }
        if mode == .enforce, admission.admitsSeeds {
            reader.reject(
                "auth.mode", found: "\"enforce\"",
                allowed: "\"off\" or \"report\" while neither cluster.token nor cluster.allow is "
                    + "set: any program on a seed's machine may replicate then, whatever the ACLs "
                    + "say. To enforce them, set cluster.token or the variable DISCOVERY_TOKEN")
        }
    }
}
