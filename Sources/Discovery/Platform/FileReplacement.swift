package import Glibc

/// Replaces a file by renaming, so that readers and a crash find the old content or the new.
package enum FileReplacement {
    /// Returns 0, or the number of the error. `aside`: the name of the new file until it is whole.
    /// Both names count from `folder`. `adjust` gets the written file, and may refuse it.
    package static func replace(
        _ name: String, by bytes: [UInt8], aside: String, in folder: Int32 = AT_FDCWD,
        mode: mode_t, adjust: (Int32) -> Bool = { _ in true }
    ) -> Int32 {
        // A kill may have left the file.
        unsafe unlinkat(folder, aside, 0)
        let file = unsafe openat(folder, aside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
        guard file >= 0 else { return errno }
        defer { close(file) }
        let isDone =
            unsafe writeAll(bytes[...], to: file).isEmpty && adjust(file) && fsync(file) == 0
            && renameat(folder, aside, folder, name) == 0
        if isDone { return 0 }
        let failure = errno
        unsafe unlinkat(folder, aside, 0)
        return failure
    }

    /// Where the path leads, so that a replacement leaves links alone. Nil if there is no file.
    package static func target(of path: String) -> String? {
        guard let resolved = unsafe realpath(path, nil) else { return nil }
        defer { unsafe free(resolved) }
        return unsafe String(cString: resolved)
    }
}
