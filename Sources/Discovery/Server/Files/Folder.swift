internal import DiscoveryShared
import Glibc

/// Lists the files of a folder, and tells when one of them has changed. Callable from any thread.
struct Folder: Sendable {
    let path: String

    /// Differs after the file was changed or replaced. Two changes in the same moment may leave the
    /// same stamp.
    struct Stamp: Equatable, Sendable {
        fileprivate let device: UInt64
        fileprivate let file: UInt64
        fileprivate let size: Int64
        fileprivate let modified: [Int]
    }

    /// The sorted names in the folder that end in `suffix`, without hidden ones. Throws if there
    /// are more than `countMax`.
    func names(
        endingIn suffix: String, countMax: Int
    ) throws(TextFileError) -> [String] {
        guard let stream = unsafe opendir(path) else { throw .lastOfSystem }
        defer { _ = unsafe closedir(stream) }
        var names: [String] = []
        while true {
            errno = 0
            guard let entry = unsafe readdir(stream) else {
                // In an incomplete list the missing files would count as deleted.
                if errno != 0 { throw .lastOfSystem }
                return names.sorted()
            }
            let name = unsafe withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
                unsafe String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
            }
            guard name.hasSuffix(suffix), !name.hasPrefix(".") else { continue }
            if names.count == countMax {
                throw .system("the folder has more than \(countMax) files")
            }
            names.append(name)
        }
    }

    func stamp(of name: String) throws(TextFileError) -> Stamp {
        var found = stat()
        guard unsafe stat(path(of: name), &found) == 0 else { throw .lastOfSystem }
        guard found.st_mode & S_IFMT == S_IFREG else { throw .system("it is not a regular file") }
        return Stamp(
            device: UInt64(found.st_dev), file: UInt64(found.st_ino), size: Int64(found.st_size),
            modified: [
                found.st_mtim.tv_sec, found.st_mtim.tv_nsec, found.st_ctim.tv_sec,
                found.st_ctim.tv_nsec,
            ])
    }

    func path(of name: String) -> String { path.hasSuffix("/") ? path + name : "\(path)/\(name)" }
}
