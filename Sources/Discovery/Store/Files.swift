internal import Glibc

/// What the store asks of the file system besides SQLite.
enum Files {
    /// Nobody but owner and group reads what is registered.
    static let mode: mode_t = 0o640

    /// Nil if there is no such file.
    static func status(_ path: String) -> stat? {
        var status = stat()
        return unsafe stat(path, &status) == 0 ? status : nil
    }

    /// False also if the file cannot be looked at, for example without the right to do so.
    static func isGone(_ path: String) -> Bool { status(path) == nil && errno == ENOENT }

    /// Throws if the path names a folder, a device or a pipe.
    static func refuseSpecial(_ path: String) throws(StoreError) {
        guard let mode = status(path)?.st_mode, mode & S_IFMT != S_IFREG else { return }
        throw StoreError("\(path) is not a regular file")
    }

    /// The path without symbolic links: SQLite keeps its log beside the real file.
    static func resolved(_ path: String) -> String {
        guard let real = unsafe realpath(path, nil) else { return path }
        defer { unsafe free(real) }
        return unsafe String(cString: real)
    }

    /// The path, and each path to which its symbolic links lead. The last file may be missing.
    static func links(from path: String) throws(StoreError) -> [String] {
        // The kernel finds a circle, and a link that this user may not follow.
        if status(path) == nil, errno != ENOENT { throw .system(path) }
        var bytes = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count = unsafe readlink(path, &bytes, bytes.count)
        if count < 0 { return [path] }
        let next = String(decoding: bytes.prefix(count), as: UTF8.self)
        return try [path] + links(from: next.hasPrefix("/") ? next : "\(folder(of: path))/\(next)")
    }

    static func name(of path: String) -> String { String(path.split(separator: "/").last ?? "") }

    static func folder(of path: String) -> String {
        let name = path.split(separator: "/").last
        let folder = name.map { path[..<$0.startIndex] } ?? "/"
        return folder.isEmpty ? "." : String(folder)
    }

    /// Opens the file, and creates it if need be. The caller closes it.
    ///
    /// What root creates belongs to the owner of the folder: a command that an operator runs with
    /// sudo must leave nothing there that the node cannot open.
    static func open(_ path: String) throws(StoreError) -> Int32 {
        let created = unsafe Glibc.open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        if created >= 0 {
            if geteuid() == 0, let owner = status(folder(of: path)) {
                fchown(created, owner.st_uid, owner.st_gid)
            }
            return created
        }
        let file = errno == EEXIST ? unsafe Glibc.open(path, O_RDWR | O_CLOEXEC) : -1
        if file < 0 { throw .system(path) }
        return file
    }

    /// Makes the content of a file, or the names in a folder, outlast a power cut.
    static func sync(_ path: String) throws(StoreError) {
        let file = unsafe Glibc.open(path, O_RDONLY | O_CLOEXEC)
        if file < 0 { throw .system(path) }
        defer { close(file) }
        // Some file systems cannot sync a folder.
        if fsync(file) != 0, errno != EINVAL { throw .system(path) }
    }

    /// Renames within one folder, for good.
    static func rename(_ path: String, to new: String) throws(StoreError) {
        guard unsafe Glibc.rename(path, new) == 0 else { throw .system(new) }
        try sync(folder(of: new))
    }

    static func remove(_ path: String) { _ = unsafe unlink(path) }

    /// The process that has locked the file, or a part of it. SQLite locks a file while it uses it.
    /// Not for a file that this process has open: closing it would release SQLite's locks.
    static func user(of path: String) -> pid_t? {
        let file = unsafe Glibc.open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        if file < 0 { return nil }
        defer { close(file) }
        var lock = flock()
        lock.l_type = Int16(F_WRLCK)
        lock.l_whence = Int16(SEEK_SET)
        guard unsafe fcntl(file, F_GETLK, &lock) == 0, lock.l_type != Int16(F_UNLCK) else {
            return nil
        }
        return lock.l_pid
    }
}
