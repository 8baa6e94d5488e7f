internal import DiscoveryWire
internal import Glibc

/// Whole files. Migration, backup and restore are all one operation: read a file of any
/// format, and create another one.
enum StoreFile {
    /// Needs no right to write and no room on the disk, and changes nothing.
    static func read(
        _ path: String, forCopy: Bool = false
    ) throws(StoreError) -> (contents: Contents, format: StoreFormat?) {
        guard unsafe access(path, R_OK) == 0 else { throw .system(path) }
        if let process = Files.user(of: path) {
            throw StoreError("\(path) is in use by process \(process)")
        }
        let tables = try Tables(existingIn: Database(reading: path))
        return (try tables?.read(forCopy: forCopy) ?? Contents(), tables?.format)
    }

    /// The file appears complete and synced, or not at all.
    static func create(_ path: String, _ contents: Contents) throws(StoreError) {
        let draft = "\(path).part"
        Files.remove(draft)
        do throws(StoreError) {
            try fill(draft, contents)
            try Files.sync(draft)
            try Files.rename(draft, to: path)
        } catch {
            Files.remove(draft)
            throw error
        }
    }

    private static func fill(_ path: String, _ contents: Contents) throws(StoreError) {
        let database = try Database(writing: path)
        try database.run("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF")
        try Tables(creatingIn: database).fill(with: contents)
    }
}
