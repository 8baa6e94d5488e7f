internal import Glibc

/// Why a store's file cannot be read or written.
package struct StoreError: Error, CustomStringConvertible {
    package let description: String
    /// Whether the content of the file is broken. Any other cause may pass.
    let isCorruption: Bool

    init(_ description: String, isCorruption: Bool = false) {
        self.description = description
        self.isCorruption = isCorruption
    }

    /// The failure of the last system call, which was about `path`.
    static func system(_ path: String) -> StoreError {
        let code = errno
        let reason = unsafe strerror(code).map { unsafe String(cString: $0) } ?? "error \(code)"
        return StoreError("\(path): \(reason)")
    }
}

/// Another process works in a store's folder.
package struct StoreInUse: Error, CustomStringConvertible {
    let folder: String
    /// "?" if the process has not written its id.
    let process: String

    package var description: String {
        "the folder \(folder) is in use by process \(process), here or on a machine that shares "
            + "it: give this node a folder of its own with --store or store.folder, or end that "
            + "process"
    }
}
