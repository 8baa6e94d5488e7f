import Glibc

/// The owner, group and mode of a file. Its replacement needs them too, or its readers lose it.
struct FileOwnership {
    private var status = stat()

    /// Nil if there is no such file.
    init?(of path: String) { if unsafe stat(path, &status) != 0 { return nil } }

    /// Returns false, with EPERM, if the owner or the group cannot be given. Some file systems
    /// refuse every `chown`, so a file that has both already is left alone.
    func give(to file: Int32) -> Bool {
        var now = stat()
        let isSame =
            unsafe fstat(file, &now) == 0
            && (now.st_uid, now.st_gid) == (status.st_uid, status.st_gid)
        guard isSame || fchown(file, status.st_uid, status.st_gid) == 0 else {
            errno = EPERM
            return false
        }
        fchmod(file, status.st_mode & 0o7777)
        return true
    }

    func give(to path: String) -> Bool {
        let file = unsafe open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC)
        defer { if file >= 0 { close(file) } }
        return give(to: file)
    }
}
