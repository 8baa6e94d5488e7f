internal import DiscoveryShared
internal import Glibc

/// Tells from the metadata of files whether they have to be read again.
struct ChangeDetector: Sendable {
    enum Verdict {
        case unchanged
        /// The files differ from the last look, and may be half written.
        case changing
        /// The files are as at the last look, which found a change. Two writes in the same moment
        /// leave the same metadata, so only what is read now is sure to be final.
        case settled
    }

    private struct Stamp: Equatable {
        let device: UInt64
        let inode: UInt64
        let size: Int64
        let times: [Int]

        init(_ path: String) throws(TextFileError) {
            var found = stat()
            guard unsafe stat(path, &found) == 0 else { throw .lastOfSystem }
            guard found.st_mode & S_IFMT == S_IFREG else {
                throw .system("it is not a regular file")
            }
            (device, inode) = (UInt64(found.st_dev), UInt64(found.st_ino))
            size = Int64(found.st_size)
            times = [found.st_mtim, found.st_ctim].flatMap { [$0.tv_sec, $0.tv_nsec] }
        }
    }

    /// Nil before the first look.
    private var stamps: [Stamp]?
    private var isSettled = false

    var hasLooked: Bool { stamps != nil }

    mutating func look(at paths: [String]) throws(TextFileError) -> Verdict {
        let found = try paths.map { path throws(TextFileError) in try Stamp(path) }
        defer { (stamps, isSettled) = (found, found == stamps) }
        if found != stamps { return .changing }
        return isSettled ? .unchanged : .settled
    }
}
