internal import DiscoveryPlatform
import Glibc

/// Changes a text file that nodes follow.
package enum FileEdit {
    private static let bytesMax = 1 << 24

    /// A missing file counts as empty. Commands that edit files of one folder take turns, so that
    /// none undoes the change of another.
    package static func change(_ path: String, _ edit: (String) throws(CommandFailure) -> String)
        throws(CommandFailure)
    {
        // A node runs as another user, so a new file must be readable by all.
        umask(0o022)
        let file = try OutputFile(path)
        let target = file.target
        let name = target.lastIndex(of: "/").map { String(target[...$0]) } ?? "."
        let folder = unsafe open(name, O_RDONLY | O_CLOEXEC)
        defer { if folder >= 0 { close(folder) } }
        if folder >= 0 { _ = flock(folder, LOCK_EX) }
        let text: String
        do {
            text = file.exists ? try TextFile.read(file.path, bytesMax: bytesMax) : ""
        } catch {
            throw .broken("\(path): cannot be read: \(error)")
        }
        if case .failure(let error) = file.write(try edit(text)) {
            throw .broken("\(path): cannot be written: \(error)")
        }
    }
}
