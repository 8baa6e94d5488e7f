internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Glibc

/// `check-config` often runs as root, and the node as another user. So a file that the command can
/// use may still be closed to the node.
enum FilePermissions {
    static func warnings(about configuration: Configuration) -> [String] {
        var warnings = configuration.paths.filter {
            isOnlyForRoot($0, group: S_IRGRP, others: S_IROTH)
        }
        .map { "only root may read \($0)" }
        if let obstacle = obstacle(toWriting: configuration.auditFile) {
            warnings.append("audit.file: \(obstacle)")
        }
        return warnings.map { Message.shown($0) }
    }

    private static func obstacle(toWriting file: String) -> String? {
        if file.isEmpty { return nil }
        let folder = file.lastIndex(of: "/").map { String(file[...$0]) } ?? "."
        let path = unsafe access(file, F_OK) == 0 ? file : folder
        if unsafe access(path, W_OK) != 0 {
            let cause = TextFileError.lastOfSystem
            return "\(path): \(cause)"
        }
        return isOnlyForRoot(path, group: S_IWGRP, others: S_IWOTH)
            ? "only root may write \(path)" : nil
    }

    private static func isOnlyForRoot(_ path: String, group: mode_t, others: mode_t) -> Bool {
        var found = stat()
        guard unsafe stat(path, &found) == 0, found.st_uid == 0 else { return false }
        return found.st_mode & others == 0 && (found.st_gid == 0 || found.st_mode & group == 0)
    }
}
