import FoundationEssentials

/// A folder for the data of a server. It is removed with all that the server leaves there.
final class TemporaryFolder {
    let path: String

    init() throws {
        // The name of a temporary file is unique, so the name of the folder is too.
        path = try TemporaryFile().path + ".data"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
    }

    deinit {
        do { try FileManager.default.removeItem(atPath: path) } catch {
            Console.progress("cannot remove \(path): \(error)")
        }
    }

    /// The size of the files directly in the folder.
    func byteCount() throws -> Int {
        try FileManager.default.contentsOfDirectory(atPath: path).reduce(0) { sum, name in
            let size = try FileManager.default.attributesOfItem(atPath: "\(path)/\(name)")[.size]
            return sum + Int(size as? UInt ?? 0)
        }
    }
}
