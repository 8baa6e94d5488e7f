import Glibc

/// Lists the files of a folder. Callable from any thread.
package struct Folder: Sendable {
    package let path: String

    package init(path: String) { self.path = path }

    /// The sorted names in the folder, without hidden ones. Throws if there are more than
    /// `countMax`.
    package func names(countMax: Int) throws(TextFileError) -> [String] {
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
            if name.hasPrefix(".") { continue }
            if names.count == countMax {
                throw .system("the folder has more than \(countMax) files")
            }
            names.append(name)
        }
    }

    package func path(of name: String) -> String {
        path.hasSuffix("/") ? path + name : "\(path)/\(name)"
    }
}
