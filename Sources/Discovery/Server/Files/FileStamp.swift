internal import DiscoveryPlatform
internal import Glibc

/// The metadata that changes when a file is written or replaced.
struct FileStamp: Equatable {
    let size: Int64
    private let device: UInt64
    private let inode: UInt64
    private let times: [Int]

    init(_ path: String) throws(TextFileError) {
        var found = stat()
        guard unsafe stat(path, &found) == 0 else { throw .lastOfSystem }
        guard found.st_mode & S_IFMT == S_IFREG else { throw .system("it is not a regular file") }
        (device, inode) = (UInt64(found.st_dev), UInt64(found.st_ino))
        size = Int64(found.st_size)
        times = [found.st_mtim, found.st_ctim].flatMap { [$0.tv_sec, $0.tv_nsec] }
    }

    /// The stamps of those files that exist.
    static func all(of paths: [String]) -> [FileStamp] {
        paths.compactMap { path in
            do throws(TextFileError) { return try FileStamp(path) } catch { return nil }
        }
    }

    /// Whether the file has been written in place since `old`, and is shorter.
    func hasShrunk(since old: FileStamp) -> Bool {
        (device, inode) == (old.device, old.inode) && size < old.size
    }
}
