internal import Glibc

/// The folder below which a process keeps its state, unless it is given a folder.
package enum StateHome {
    /// What `path` reads.
    package static let variables = ["STATE_DIRECTORY", "XDG_STATE_HOME", "HOME"]

    /// A relative path counts as unset, because the state must not depend on where the process is
    /// started. Without any of the variables, the home is the account's.
    package static func path(_ value: (_ variable: String) -> String?) -> String {
        // systemd joins several folders by colons.
        let candidates: [String?] = [
            value("STATE_DIRECTORY").map { String($0.prefix { $0 != ":" }) },
            value("XDG_STATE_HOME").flatMap { $0.isEmpty ? nil : "\($0)/discovery" },
            value("HOME").flatMap { $0.isEmpty ? nil : "\($0)/.local/state/discovery" },
        ]
        return candidates.compactMap(\.self).first { $0.hasPrefix("/") }
            ?? "\(accountHome ?? "")/.local/state/discovery"
    }

    /// Nil for a user without an account or a home. As for `login`, the root folder then stands in.
    private static var accountHome: String? {
        var (account, found) = unsafe (passwd(), UnsafeMutablePointer<passwd>?.none)
        var texts = [CChar](repeating: 0, count: 1 << 16)
        return unsafe texts.withUnsafeMutableBufferPointer { texts in
            guard let start = texts.baseAddress,
                unsafe getpwuid_r(geteuid(), &account, start, texts.count, &found) == 0,
                unsafe found != nil
            else { return nil }
            let home = unsafe String(cString: account.pw_dir)
            return home.hasPrefix("/") && home != "/" ? home : nil
        }
    }

    /// The folders in `home` that a process on this port has had under any address. Their names
    /// are like `PREFIXHOST_PORT`.
    package static func folders(in home: String, prefix: String, port: UInt16) -> [String] {
        let home = Folder(path: home)
        do {
            return try home.names(countMax: .max)
                .filter { $0.hasPrefix(prefix) && $0.hasSuffix("_\(port)") }.map(home.path(of:))
        } catch {
            return []
        }
    }

    package static func has(_ folder: String) -> Bool { unsafe access(folder, F_OK) == 0 }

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
