internal import Glibc

/// The folder below which a process keeps its state, unless it is given a folder.
package enum StateHome {
    /// What `path` reads.
    package static let variables = ["STATE_DIRECTORY", "XDG_STATE_HOME", "HOME"]

    /// Nil without a home. A relative path counts as unset, because the state must not depend on
    /// where the process is started.
    package static func path(_ value: (_ variable: String) -> String?) -> String? {
        // systemd joins several folders by colons.
        let candidates: [String?] = [
            value("STATE_DIRECTORY").map { String($0.prefix { $0 != ":" }) },
            value("XDG_STATE_HOME").flatMap { $0.isEmpty ? nil : "\($0)/discovery" },
            value("HOME").flatMap { $0.isEmpty ? nil : "\($0)/.local/state/discovery" },
        ]
        return candidates.compactMap(\.self).first { $0.hasPrefix("/") }
    }

    /// Makes what is missing of an absolute path, for this user alone. Throws unless the folder
    /// can be written then.
    package static func make(_ folder: String) throws(TextFileError) {
        var path = ""
        for name in folder.split(separator: "/") {
            path += "/\(name)"
            guard unsafe mkdir(path, 0o700) == 0 else {
                if errno == EEXIST { continue }
                throw .lastOfSystem
            }
            // A power cut must not take the folder away with what was synced in it.
            let parent = unsafe open("\(path)/..", O_RDONLY | O_CLOEXEC)
            fsync(parent)
            close(parent)
        }
        if unsafe access(folder, W_OK) != 0 { throw .lastOfSystem }
    }
}
