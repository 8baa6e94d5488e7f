package import Foundation

/// The lists of the previous release and the stored files of all releases, in Tests/Released/.
package enum Released {
    /// `path` begins with the release, as in `1.6.0/store.db`.
    package static func fixture(_ path: String) -> URL {
        Repository.root.appending(path: "Tests/Released/Fixtures/\(path)")
    }

    package static func path(_ file: String) -> String {
        Repository.root.appending(path: "Tests/Released/2.0.0/\(file)").path
    }

    package static func lines(_ file: String) throws -> [String] {
        try String(contentsOfFile: path(file), encoding: .utf8).split(separator: "\n")
            .map(String.init)
    }

    /// The same lines, split at spaces.
    package static func rows(_ file: String) throws -> [[String]] {
        try lines(file).map { $0.split(separator: " ").map(String.init) }
    }
}
