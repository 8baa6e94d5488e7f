package import DiscoveryCore
internal import Glibc

/// A store that no process has open.
package enum UnusedStore {
    /// Changes nothing.
    package static func exists(in folder: String) -> Bool {
        let file = StoreFolder.file(in: folder)
        guard Files.status(file) != nil, Files.user(of: file) == nil else { return false }
        // A node whose disk fails has closed the file, and holds only the folder's lock.
        let lock = unsafe open("\(folder)/lock", O_RDONLY | O_CLOEXEC)
        if lock < 0 { return true }
        defer { close(lock) }
        return flock(lock, LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK
    }

    /// Nil if the store has none, or cannot be read.
    package static func label(in folder: String) -> Transaction.Label? {
        do {
            let database = try Database(reading: StoreFolder.file(in: folder))
            return try Tables(existingIn: database)?.head().stored?.label
        } catch {
            return nil
        }
    }

    /// Renames the folder under its lock, so that no node starts in it meanwhile.
    package static func move(_ folder: String, to new: String) throws {
        try withExtendedLifetime(StoreFolder(folder)) { try Files.rename(folder, to: new) }
    }
}
