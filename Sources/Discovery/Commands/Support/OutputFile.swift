internal import DiscoveryShared
import Glibc

/// A file that a command replaces while other programs read it.
struct OutputFile {
    let path: String

    init(_ output: String) throws(CommandFailure) { path = try Self.target(output) }

    var exists: Bool { unsafe access(path, F_OK) == 0 }

    func isSame(as other: String) -> Bool {
        var (one, two) = (stat(), stat())
        return unsafe stat(path, &one) == 0 && stat(other, &two) == 0
            && (one.st_dev, one.st_ino) == (two.st_dev, two.st_ino)
    }

    func holds(_ text: String) -> Bool {
        do throws(TextFileError) {
            return try TextFile.read(path, bytesMax: .max) == text
        } catch {
            // The file does not exist yet, or the problem is reported when it is written.
            return false
        }
    }

    /// Replaces the file by renaming, so that readers see the old text or the new one. Owner, group
    /// and mode stay. A mount of its own, a file in a read-only folder, and a file whose owner a
    /// new file cannot get are overwritten instead: then this returns false.
    func write(_ text: String) -> Result<Bool, TextFileError> {
        let code = Self.replace(path, text)
        if code == 0 { return .success(true) }
        errno = code
        guard [EBUSY, EROFS, EACCES, EPERM].contains(code) else { return .failure(.lastOfSystem) }
        let refusal: TextFileError =
            code == EPERM ? .system("its owner or group cannot be kept") : .lastOfSystem
        let file = unsafe open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return .failure(refusal) }
        defer { close(file) }
        // The file is cut last, so no reader finds it empty.
        guard Self.write(text, to: file), ftruncate(file, text.utf8.count) == 0 else {
            return .failure(.lastOfSystem)
        }
        return .success(false)
    }

    /// How many links in a row are followed: as many as a system does, or fewer.
    private static let linksMax = 8

    /// The path that `output` leads to, so that links stay links. The file may not exist yet.
    /// Throws if there is something other than a regular file.
    private static func target(_ output: String) throws(CommandFailure) -> String {
        var path = output
        for _ in 0..<linksMax {
            var found = stat()
            guard unsafe lstat(path, &found) == 0 else { return path }
            switch found.st_mode & S_IFMT {
            case S_IFREG: return path
            case S_IFLNK:
                let next = try link(path)
                let folder = path.utf8.lastIndex(of: UInt8(ascii: "/")).map { path[...$0] } ?? ""
                path = next.hasPrefix("/") ? next : folder + next
            default: throw .broken("\(output): not a regular file; choose another file")
            }
        }
        throw .broken("\(output): too many symbolic links in a row; choose another file")
    }

    /// The target of a link.
    private static func link(_ path: String) throws(CommandFailure) -> String {
        var bytes = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = unsafe readlink(path, &bytes, bytes.count)
        guard count > 0 else {
            throw .broken("\(path): cannot be read: \(TextFileError.lastOfSystem)")
        }
        return String(decoding: bytes[..<count].map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// Returns 0, or the number of the error.
    private static func replace(_ path: String, _ text: String) -> Int32 {
        let aside = "\(path).\(UInt64.random(in: .min ... .max)).tmp"
        let file = unsafe open(aside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o644)
        guard file >= 0 else { return errno }
        defer { close(file) }
        let keepsOwner = FileOwnership(of: path)?.give(to: file) ?? true
        if keepsOwner, write(text, to: file), unsafe rename(aside, path) == 0 { return 0 }
        let failure = keepsOwner ? errno : EPERM
        unsafe unlink(aside)
        return failure
    }

    private static func write(_ text: String, to file: Int32) -> Bool {
        writeAll(Array(text.utf8)[...], to: file).isEmpty && fsync(file) == 0
    }
}
