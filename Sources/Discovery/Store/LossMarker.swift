internal import Glibc

/// A file that says that the store beside it lacks records that it once had. It outlasts restarts,
/// and an operator who accepts the loss deletes it.
package struct LossMarker: Sendable {
    package let path: String

    package init(in folder: String) { path = "\(folder)/records-missing" }

    package var exists: Bool { Files.status(path) != nil }

    /// An empty file needs no room on a full disk.
    func create() throws(StoreError) {
        close(try Files.open(path))
        try Files.sync(Files.folder(of: path))
    }

    func remove() { Files.remove(path) }
}
