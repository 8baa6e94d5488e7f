internal import DiscoveryPlatform
import Glibc

/// A file that a command replaces while other programs read it.
struct OutputFile {
    let path: String

    /// Throws if there is something other than a regular file. The file may not exist yet.
    init(_ path: String) throws(CommandFailure) {
        var found = stat()
        let exists = unsafe stat(path, &found) == 0
        if !exists, errno == ELOOP { throw .broken("\(path): \(TextFileError.lastOfSystem)") }
        if exists, found.st_mode & S_IFMT != S_IFREG {
            throw .broken("\(path): not a regular file; choose another file")
        }
        self.path = path
    }

    /// Where `path` leads, so that links stay links. `path` itself while there is no file.
    var target: String { FileReplacement.target(of: path) ?? path }

    var exists: Bool { unsafe access(path, F_OK) == 0 }

    func isSame(as other: String) -> Bool {
        var (one, two) = (stat(), stat())
        return unsafe stat(path, &one) == 0 && stat(other, &two) == 0
            && (one.st_dev, one.st_ino) == (two.st_dev, two.st_ino)
    }

    var text: String? {
        do throws(TextFileError) {
            return try TextFile.read(path, bytesMax: .max)
        } catch {
            // The file does not exist yet, or the problem is reported when it is written.
            return nil
        }
    }

    /// Replaces the file by renaming, so that readers see the old text or the new one. Owner, group
    /// and mode stay. A mount of its own, a file in a read-only folder, and a file whose owner a
    /// new file cannot get are overwritten instead: then this returns false.
    func write(_ text: String) -> Result<Bool, TextFileError> {
        // Renaming would replace a link to a missing file, so that file is created first.
        var found = stat()
        if !exists, unsafe lstat(path, &found) == 0 {
            let created = unsafe open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
            guard created >= 0 else { return .failure(.lastOfSystem) }
            close(created)
        }
        let (target, bytes, owner) = (target, Array(text.utf8), FileOwnership(of: path))
        // Nobody but the owner may open the new file before it has the old file's mode.
        let code = FileReplacement.replace(
            target, by: bytes, aside: "\(target).\(UInt64.random(in: .min ... .max)).tmp",
            mode: owner == nil ? 0o644 : 0o600
        ) { owner?.give(to: $0) ?? true }
        if code == 0 { return .success(true) }
        let refusal: TextFileError =
            code == EPERM ? .system("its owner or group cannot be kept") : .system(number: code)
        guard [EBUSY, EROFS, EACCES, EPERM].contains(code) else { return .failure(refusal) }
        let file = unsafe open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return .failure(refusal) }
        defer { close(file) }
        // The file is cut last, so no reader finds it empty.
        guard writeAll(bytes[...], to: file).isEmpty, ftruncate(file, bytes.count) == 0,
            fsync(file) == 0
        else {
            return .failure(.lastOfSystem)
        }
        return .success(false)
    }
}
